import ArgumentParser

@testable import martlet

extension Serve {
    /// Returns what `parse` returns, but much sooner if each word is a whole flag of ``ServerFlags``. A debug build of
    /// ArgumentParser checks the declarations of a group four times for each level above it.
    static func parseQuickly(_ words: [String]) throws -> Serve {
        var serve = try withoutFlags.get()
        var rest = words
        func parse<Group: ParsableArguments>(_ path: WritableKeyPath<ServerFlags, Group>) throws {
            // A word that no group takes is left to `Serve.parse`, which throws its error.
            let own = rest.filter { (try? Group.parse([$0])) != nil }
            guard !own.isEmpty else { return }
            serve.flags[keyPath: path] = try Group.parse(own)
            rest.removeAll(where: own.contains)
        }
        func parse<each Group: ParsableArguments>(all path: repeat WritableKeyPath<ServerFlags, each Group>) throws {
            repeat try parse(each path)
        }
        try parse(
            all: \.general, \.storage, \.etcd, \.serving, \.tls, \.endpoint, \.network, \.authentication, \.openID,
            \.serviceAccounts, \.tokenLifetime, \.authorization, \.admission, \.requests, \.audit, \.auditWebhook,
            \.kubelets, \.frontProxy, \.controllers, \.nodes)
        return rest.isEmpty ? serve : try Serve.parse(words)
    }

    private static let withoutFlags = Result { try Serve.parse([]) }
}
