/// A chart in an HTTP or OCI repository.
struct RemoteChart: Hashable, Sendable {
    let repository: String
    let name: String
    /// A version, a range, or a digest. Empty for the newest version.
    let version: String
    var usesPlainHTTP = false

    init(repository: String, name: String, version: String) {
        self.repository = String(repository.dropLast { $0 == "/" })
        self.name = name
        // In `TAG@DIGEST`, the digest decides.
        self.version = version.contains("@sha256:") ? String(version.drop { $0 != "@" }.dropFirst()) : version
    }

    /// - Parameter url: Ends with the chart's name.
    init(artifact url: String, version: String) {
        let repository: Substring = url.dropLast { $0 != "/" }
        self.init(repository: String(repository), name: String(url[repository.endIndex...]), version: version)
    }

    /// Whether a later download would give the same chart.
    var isPinned: Bool { isDigest || Self.isExact(version) }
    private var isDigest: Bool { version.hasPrefix("sha256:") }

    var title: String { withoutCredentials("\(repository)/\(name)") + (version.isEmpty ? "" : " \(version)") }

    /// For `helm pull`.
    var arguments: [String] {
        let flags: [String] = (isDigest ? [] : ["--version=\(version)"]) + (usesPlainHTTP ? ["--plain-http"] : [])
        if repository.hasPrefix("oci://") {
            return flags + ["--", "\(repository)/\(name)" + (isDigest ? "@\(version)" : "")]
        }
        if repository.contains("://") { return flags + ["--repo=\(repository)", "--", name] }
        return flags + ["--", "\(repository.trimmingPrefix("@").trimmingPrefix("alias:"))/\(name)"]
    }

    /// Removes the user and the password that the URL may have from a text.
    func withoutCredentials(_ text: String) -> String {
        let user = String(repository.split(separator: "/").dropFirst().first?.dropLast { $0 != "@" } ?? "")
        return user.isEmpty ? text : text.replacing(user, with: "")
    }

    static func isExact(_ version: String) -> Bool {
        let numbers: [Substring] = version.trimmingPrefix("v").prefix { $0 != "-" && $0 != "+" }.split(separator: ".")
        return numbers.count == 3 && numbers.allSatisfy { $0.allSatisfy(\.isNumber) } && !version.contains(" ")
    }
}
