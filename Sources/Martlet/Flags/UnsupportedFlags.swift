import ControlPlane

/// Flags of Kubernetes' programs that cannot be set here. They are refused instead of ignored, because a user who
/// requests a trace must know that there is none.
enum UnsupportedFlags {
    private static let beginnings = [
        "tracing-config-file", "audit-log-batch-max-", "audit-log-batch-throttle-", "audit-webhook-batch-initial-",
        "audit-webhook-batch-throttle-", "authentication-token-webhook-",
    ]

    /// Flags that installers and hardening guides set, with the value that describes what Martlet does.
    private static let onlyValues = [
        "contention-profiling": "false",
        "enable-garbage-collector": "true",
        "enable-logs-handler": "false",
        "profiling": "false",
        "service-account-lookup": "true",
        "storage-backend": "etcd3",
        "storage-media-type": "application/vnd.kubernetes.protobuf",
        "watch-cache": "true",
    ]

    /// Returns command-line arguments without the flags that ask for what Martlet does anyway.
    ///
    /// - Throws: For the first flag that asks for something else.
    static func removed(from words: [String]) throws(SettingError) -> [String] {
        // The words after `--` are another program's.
        let own = words.prefix { $0 != "--" }
        var kept: [String] = []
        for word in own where try !isRedundant(word) { kept.append(word) }
        return kept + words[own.endIndex...]
    }

    private static func isRedundant(_ word: String) throws(SettingError) -> Bool {
        guard word.hasPrefix("--") else { return false }
        let name = String(word.dropFirst(2).prefix { $0 != "=" })
        if beginnings.contains(where: name.hasPrefix) { throw SettingError("--\(name)", "is not built yet") }
        guard let value = onlyValues[name] else { return false }
        // Go also reads True and False.
        guard word.lowercased() == "--\(name)=\(value.lowercased())" else {
            throw SettingError("--\(name)", "has one value here: write --\(name)=\(value), or leave it out")
        }
        return true
    }
}
