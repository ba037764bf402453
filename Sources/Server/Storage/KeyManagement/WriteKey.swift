import PKI

/// What the plugin's answers say about it, and the data key for new values. Has no connection and no clock.
struct WriteKey: Sendable {
    /// How long the key is used after the plugin was healthy. So it is known when a change of the plugin's key has an effect.
    static let lifetime = Duration.seconds(180)
    private static let versions = ["v2", "v2beta1"]

    struct Current: Sendable {
        let source: DataKeySource
        let key: DataKey
        var end: Duration
    }

    /// Used as long as the plugin names the same key, and until its end if something fails.
    private(set) var current: Current?
    /// Why the plugin is not healthy; nil if it is.
    private(set) var problem: String?
    /// Of the first status. It must not change.
    private var version: String?
    private let name: String

    /// - Parameter name: Of the plugin.
    init(of name: String) {
        self.name = name
        problem = "kmsv2 Provider \(name) is not healthy, error: it has not answered yet"
    }

    /// Returns the key for a new value.
    func key(now: Duration) throws(EncryptionFailure) -> Current {
        if let current, now <= current.end { return current }
        throw EncryptionFailure(problem ?? "kmsv2 Provider \(name) is not healthy")
    }

    /// Records an answer to the question for the plugin's state. Returns whether a new data key is needed.
    ///
    /// - Parameter asked: When the question was sent.
    mutating func receive(_ status: PluginStatus, asked: Duration) -> Bool {
        var problems: [String] = []
        if status.health != "ok" { problems.append("got unexpected healthz status: \(status.health)") }
        if !Self.versions.contains(status.version) {
            problems.append("expected KMSv2 API version \(Self.versions[0]), got \(status.version)")
        } else if let version, version != status.version {
            problems.append(
                "KMSv2 API version should not change after the initial status response version \(version), got "
                    + status.version)
        } else {
            version = status.version
        }
        var needsKey = false
        if let problem = EncryptedObject.problem(ofKeyID: status.keyID) {
            problems.append("got invalid KMSv2 KeyID: \(problem)")
        } else if current?.source.keyID == status.keyID {
            current?.end = asked + Self.lifetime
        } else {
            needsKey = true
        }
        record(problems)
        return needsKey
    }

    /// Records a new data key, which the plugin has encrypted.
    ///
    /// - Parameters:
    ///   - keyID: The plugin's own key, as its state named it.
    ///   - asked: When the question for that state was sent.
    mutating func receive(_ source: DataKeySource, _ key: DataKey, for keyID: String, asked: Duration) {
        if let problem = EncryptedObject.problem(of: source) { return fail(problem) }
        guard source.keyID == keyID else {
            return fail("failed to rotate DEK: status and encrypt responses name different keys")
        }
        current = Current(source: source, key: key, end: asked + Self.lifetime)
    }

    /// Records that the plugin did not answer as it should.
    mutating func fail(_ reason: String) { record([reason]) }

    private mutating func record(_ problems: [String]) {
        let text = problems.count == 1 ? problems[0] : "[\(problems.joined(separator: ", "))]"
        problem = problems.isEmpty ? nil : "kmsv2 Provider \(name) is not healthy, error: \(text)"
    }
}
