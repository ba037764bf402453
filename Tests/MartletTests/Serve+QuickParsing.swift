import ArgumentParser

@testable import martlet

extension Serve {
    /// Returns what `parse` returns, 15 times as fast if all words belong to one group of flags. A debug build of
    /// ArgumentParser checks the declarations of a group four times for each level above it.
    static func parseQuickly(_ words: [String]) throws -> Serve {
        var serve = try withoutFlags.get()
        func parse<Group: ParsableArguments>(_ path: WritableKeyPath<ServerFlags, Group>) -> Bool {
            // The error is that of a flag of another group, or `Serve.parse` throws it again.
            guard let group = try? Group.parse(words) else { return false }
            serve.flags[keyPath: path] = group
            return true
        }
        let isParsed =
            words.isEmpty || parse(\.general) || parse(\.storage) || parse(\.etcd) || parse(\.serving) || parse(\.tls)
            || parse(\.endpoint) || parse(\.network) || parse(\.authentication) || parse(\.openID)
            || parse(\.serviceAccounts) || parse(\.tokenLifetime) || parse(\.authorization) || parse(\.admission)
            || parse(\.requests) || parse(\.audit) || parse(\.auditWebhook) || parse(\.kubelets) || parse(\.frontProxy)
            || parse(\.controllers) || parse(\.nodes)
        return isParsed ? serve : try Serve.parse(words)
    }

    private static let withoutFlags = Result { try Serve.parse([]) }
}
