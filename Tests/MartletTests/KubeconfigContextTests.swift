import Testing
import Wire

@testable import martlet

@Suite("The context of martlet dev in a user's kubeconfig")
struct KubeconfigContextTests {
    private static func context(port: Int) throws -> KubeconfigContext {
        KubeconfigContext(
            try Value(
                yaml: Array(
                    """
                    clusters: [{name: martlet, cluster: {server: "https://127.0.0.1:\(port)"}}]
                    users: [{name: admin, user: {client-key-data: a2V5}}]
                    contexts: [{name: martlet, context: {cluster: martlet, user: admin}}]
                    current-context: martlet
                    """.utf8)), suffix: UInt64(port))
    }

    /// A file with a real Martlet cluster, and with those of `martlet dev` at these ports.
    private static func file(current: String, ports: [Int] = []) throws -> Value {
        func own(_ fields: (_ name: String, _ port: Int) -> String) -> String {
            ports.map { ", {name: martlet-dev-\($0), \(fields("martlet-dev-\($0)", $0))}" }.joined()
        }
        let clusters: String = own { _, port in "cluster: {server: 'https://127.0.0.1:\(port)'}" }
        let users: String = own { _, _ in "user: {client-key-data: a2V5}" }
        let contexts: String = own { name, _ in "context: {cluster: \(name), user: \(name), namespace: default}" }
        return try Value(
            yaml: Array(
                """
                apiVersion: v1
                kind: Config
                preferences: {colors: true}
                clusters: [{name: martlet, cluster: {server: 'https://10.0.0.1', extensions: [{name: x}]}}\(clusters)]
                users: [{name: admin, user: {token: abc}}, {name: martlet, user: {token: def}}\(users)]
                contexts: [{name: martlet, context: {cluster: martlet, user: admin}}\(contexts)]
                current-context: \(current)
                """.utf8))
    }

    @Test("is added beside others, and taken out again")
    func beside() throws {
        let context = try Self.context(port: 1)
        let original = try Self.file(current: "martlet")
        let changed = context.added(to: original)
        #expect(try changed == Self.file(current: "martlet-dev-1", ports: [1]))
        #expect(context.removed(from: changed, original: original) == original)
    }

    @Test("leaves no file where there was none")
    func alone() throws {
        let context = try Self.context(port: 1)
        let changed = context.added(to: .null)
        #expect(context.removed(from: changed, original: .null) == nil)
    }

    @Test("keeps the current context that the user has chosen since")
    func chosen() throws {
        let context = try Self.context(port: 1)
        let changed = try Self.file(current: "other", ports: [1])
        #expect(
            try context.removed(from: changed, original: Self.file(current: "martlet")) == Self.file(current: "other"))
    }

    @Test("leaves that of another control plane alone, whichever ends first")
    func overlapping() throws {
        let first = try Self.context(port: 1)
        let second = try Self.context(port: 2)
        let original = try Self.file(current: "martlet")
        let withFirst = first.added(to: original)
        let withBoth = second.added(to: withFirst)
        #expect(try withBoth == Self.file(current: "martlet-dev-2", ports: [1, 2]))
        #expect(second.removed(from: withBoth, original: withFirst) == withFirst)
        let withSecond = try #require(first.removed(from: withBoth, original: original))
        #expect(try withSecond == Self.file(current: "martlet-dev-2", ports: [2]))
        #expect(try second.removed(from: withSecond, original: withFirst) == Self.file(current: "''"))
    }

    @Test("gives way to a current context that another file defines")
    func elsewhere() throws {
        let context = try Self.context(port: 1)
        let original = try Self.file(current: "elsewhere")
        #expect(context.removed(from: context.added(to: original), original: original) == original)
    }
}
