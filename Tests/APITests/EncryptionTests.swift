@testable import API
import APIErrors
import Encodings
import PKI
@testable import Registry
import Store
import StoreCore
import Synchronization
import Testing
import Validation
import Wire

@Suite("Encryption at rest")
struct EncryptionTests {
    private static let one = "MDEyMzQ1Njc4OWFiY2RlZg=="
    private static let two = "ZmVkY2JhOTg3NjU0MzIxMA=="
    private static func long(_ byte: UInt8) -> String { Base64.encode([UInt8](repeating: byte, count: 32)) }
    private static let secrets = "/api/v1/namespaces/a/secrets"
    private static let secret = #"{"metadata":{"name":"s"},"stringData":{"word":"xyzzy"}}"#

    private static func configuration(_ resources: String, _ providers: String) throws -> EncryptionConfiguration {
        let text = """
            {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration",
             "resources": [{"resources": [\(resources)], "providers": [\(providers)]}]}
            """
        return try EncryptionConfiguration(Value(yaml: Array(text.utf8)))
    }

    private static func keys(_ provider: String, _ keys: (String, String)...) -> String {
        let list = keys.map { #"{"name": "\#($0.0)", "secret": "\#($0.1)"}"# }.joined(separator: ",")
        return #"{"\#(provider)": {"keys": [\#(list)]}}"#
    }

    private static func kms(_ fields: String) -> String { #"{"kms": {\#(fields)}}"# }

    private static func service(_ name: String) -> String {
        kms(#""apiVersion": "v2", "name": "\#(name)", "endpoint": "unix:///run/kms.sock""#)
    }

    private func world(_ encryption: EncryptionAtRest) async throws -> World {
        var options = StoreOptions()
        options.encryption = encryption
        return try await World(options: options)
    }

    @Test(
        "takes the first entry with the object's resource",
        arguments: [
            (#""secrets""#, "core/secrets", true), (#""secrets""#, "core/configmaps", false),
            (#""*.""#, "core/configmaps", true), (#""*.""#, "apps/deployments", false),
            (#""*.apps""#, "apps/deployments", true), (#""deployments.apps""#, "apps/daemonsets", false),
            (#""*.*""#, "example.com/ponds", true), (#""ponds.example.com""#, "example.com/ponds", true),
        ])
    func resources(resources: String, collection: String, isEncrypted: Bool) throws {
        let encryption = EncryptionAtRest(
            try Self.configuration(resources, Self.keys("aesgcm", ("k", Self.one))))
        let key = Array("/registry/default/\(collection)/a/b".utf8)
        let stored = try encryption.encrypted([1, 2, 3], of: key)
        #expect(stored.starts(with: Array("k8s:enc:aesgcm:v1:k:".utf8)) == isEncrypted)
        #expect((stored == [1, 2, 3]) == !isEncrypted)
        #expect(try encryption.encrypted([1], of: Array("/claims/default/x".utf8)) == [1])
    }

    @Test(
        "refuses what it cannot do, and repeats no secret",
        arguments: [
            (
                #""secrets""#, kms(#""name": "x""#),
                #"providers[0].kms.endpoint: Invalid value: "": endpoint is a mandatory"#
            ),
            (
                #""secrets""#, kms(#""name": "x", "endpoint": "unix:///a""#),
                "kms.apiVersion: Forbidden: KMSv1 is deprecated"
            ),
            (
                #""secrets""#, kms(#""endpoint": "https://a/b""#),
                #"unsupported scheme "https" for KMS provider, only unix"#
            ),
            (#""secrets""#, kms(#""name": "a:b""#), "invalid KMS provider name a:b, must not contain ':'"),
            (
                #""secrets""#, kms(#""timeout": "-1s""#),
                "kms.timeout: Invalid value: \"-1s\": timeout should be a positive"
            ),
            (#""secrets""#, service("x") + "," + service("x"), "duplicate KMS provider name x, names must be unique"),
            (#""secrets""#, keys("secretbox", ("k", one)), "not of the expected length, got 16, expected one of [32]"),
            (#""secrets""#, keys("aesgcm"), "providers[0].aesgcm.keys: Required value: at least one keys is required"),
            (#""secrets""#, keys("aesgcm", ("k", "%")), #""REDACTED": secrets must be base64 encoded"#),
            (#""secrets""#, keys("aescbc", ("k", "AAAA")), "secret is not of the expected length, got 3"),
            (#""secrets""#, keys("aesgcm", ("", one)), "keys[0].name: Required value: name is a mandatory field"),
            (#""secrets""#, #"{"aesgcn": {}}"#, #"unknown field "resources[0].providers[0].aesgcn""#),
            (#""secrets""#, #"{"aesgcm": {"keys": [{"secret:\#(one)": null}]}}"#, "keys[0]: has an unknown field"),
            (#""secrets""#, "{}", "provider does not contain any of the expected providers"),
            (#""secrets""#, #"{"identity": {}, "aesgcm": {}}"#, "more than one provider specified in a single element"),
            (#""secrets""#, "", "resources[0].providers: Required value: at least one resources[0].providers is"),
            ("", #"{"identity": {}}"#, "resources[0].resources: Required value: at least one"),
            (#""*""#, #"{"identity": {}}"#, "resources[0].resources[0]: Invalid value: \"*\": use '*.'"),
            (#""secrets", "*.""#, #"{"identity": {}}"#, #"["secrets","*."]: using overlapping resources"#),
            (#""secrets", "secrets""#, #"{"identity": {}}"#, "the same resource cannot be specified multiple times"),
        ])
    func refusals(resources: String, providers: String, expected: String) throws {
        let error = #expect(throws: ConfigurationError.self) { try Self.configuration(resources, providers) }
        #expect(error?.description.contains(expected) == true, "\(String(describing: error))")
        #expect(error?.description.contains(Self.one) == false)
    }

    @Test("a resource that an earlier entry has in a wildcard is refused")
    func masked() throws {
        let text = """
            {apiVersion: apiserver.config.k8s.io/v1, kind: EncryptionConfiguration, resources: [
              {resources: ["*."], providers: [{identity: {}}]}, {resources: [secrets], providers: [{identity: {}}]}]}
            """
        let error = #expect(throws: ConfigurationError.self) {
            try EncryptionConfiguration(Value(yaml: Array(text.utf8)))
        }
        #expect(error?.description == #"resource "secrets" is masked by earlier rule "*.""#)
    }

    @Test("without the provider identity, objects that are not encrypted cannot be read")
    func plainObjects() async throws {
        let encryption = EncryptionAtRest(try Self.configuration(#""configmaps""#, #"{"identity": {}}"#))
        let world = try await world(encryption)
        try await world.must(.post(Self.secrets, Self.secret))
        let key = world.key("secrets", "s", in: "a")
        let strict = EncryptionAtRest(try Self.configuration(#""secrets""#, Self.keys("aesgcm", ("k", Self.one))))
        let stored = try #require(try world.store.get(key)).value
        let read = unsafe strict.decrypted(stored.span.bytes, of: key.span.bytes)
        let value = try #require(read.flatMap { unsafe EncryptedValue($0.span.bytes) })
        #expect(value.problem.contains("not encrypted") && value.problem.contains("no provider identity"))
        // What could be read at the start can be read until the end.
        #expect(encryption.use(try Self.configuration(#""secrets""#, Self.keys("aesgcm", ("k", Self.one)))))
        #expect(try await world.must(.get("\(Self.secrets)/s"))["data.word"] == "eHl6enk=")
    }

    @Test(
        "is not seen by clients, and an unchanged object is written with a new key",
        arguments: ["aesgcm", "aescbc", "secretbox"])
    func rotation(provider: String) async throws {
        let encryption = EncryptionAtRest(
            try Self.configuration(#""secrets""#, #"{"identity": {}}"#))
        let world = try await world(encryption)
        let plain = try await world.must(.post(Self.secrets, Self.secret))
        let key = world.key("secrets", "s", in: "a")
        #expect(try !world.store.isOutdated(key))
        // Only secretbox has keys of one size.
        let keys = provider == "secretbox" ? [Self.long(65), Self.long(66)] : [Self.one, Self.two]
        let old = Self.keys(provider, ("old", keys[0]))
        #expect(encryption.use(try Self.configuration(#""secrets""#, old + #", {"identity": {}}"#)))
        #expect(try world.store.isOutdated(key))
        let first = try await world.must(.put("\(Self.secrets)/s", Self.secret))
        #expect(first["metadata.resourceVersion"] != plain["metadata.resourceVersion"])
        #expect(try !world.store.isOutdated(key))
        let again = try await world.must(.put("\(Self.secrets)/s", Self.secret))
        #expect(again["metadata.resourceVersion"] == first["metadata.resourceVersion"])
        let new = Self.keys(provider, ("new", keys[1]))
        // A key that is removed before everything is written anew still decrypts until the process ends.
        #expect(encryption.use(try Self.configuration(#""secrets""#, new)))
        #expect(try await world.must(.get("\(Self.secrets)/s"))["data.word"] == "eHl6enk=")
        #expect(try world.store.isOutdated(key))
        try await world.must(.put("\(Self.secrets)/s", Self.secret))
        #expect(try !world.store.isOutdated(key))
        #expect(try await world.ask(.get(Self.secrets)).each("data.word") == ["eHl6enk="])
    }

    /// A service whose keys are the names of its two versions, and which can be away.
    private final class FakeService: KeyService {
        let state = Mutex<(key: UInt8, problem: String?)>((1, nil))

        var problem: String? { state.withLock { $0.problem } }

        func encrypt(_ value: [UInt8], path: [UInt8]) throws(EncryptionFailure) -> [UInt8] {
            let (key, problem) = state.withLock { $0 }
            if let problem { throw EncryptionFailure(problem) }
            return [key] + value.reversed()
        }

        func encrypt(_ value: [UInt8], path: [UInt8], like other: [UInt8]) -> [UInt8]? { [other[0]] + value.reversed() }

        func decrypt(_ encrypted: [UInt8], path: [UInt8]) -> [UInt8]? {
            problem == nil ? encrypted.dropFirst().reversed() : nil
        }

        func isOutdated(_ encrypted: [UInt8]) -> Bool { encrypted[0] != state.withLock { $0.key } }
        func learnKey(of encrypted: [UInt8]) async {}
    }

    @Test("nothing is stored while a key management service does not answer, and all goes on when it does")
    func keyService() async throws {
        let service = FakeService()
        let encryption = EncryptionAtRest(
            try Self.configuration(#""secrets""#, Self.service("vault"))
        ) { _ in service }
        let world = try await world(encryption)
        let created = try await world.must(.post(Self.secrets, Self.secret))
        let key = world.key("secrets", "s", in: "a")
        #expect(try world.store.isOutdated(key) == false)
        #expect(world.store.keyServiceState == .healthy)
        service.state.withLock { $0 = (1, "away") }
        #expect(world.store.keyServiceState == .failing(reason: "kms-provider-0: away"))
        let read = try await world.ask(.get("\(Self.secrets)/s"))
        #expect(read.status == 500 && read["message"]?.contains(#"encrypted with key "vault" of kms"#) == true)
        let refused = try await world.ask(.post(Self.secrets, #"{"metadata":{"name":"t"}}"#))
        #expect(refused.status == 500 && refused["message"] == "away")
        #expect(try world.store.get(world.key("secrets", "t", in: "a")) == nil)
        // A new key of the service makes objects outdated, so that a write without a change is one.
        service.state.withLock { $0 = (2, nil) }
        #expect(try world.store.isOutdated(key))
        let replaced = try await world.must(.put("\(Self.secrets)/s", Self.secret))
        #expect(replaced["metadata.resourceVersion"] != created["metadata.resourceVersion"])
        #expect(try world.store.isOutdated(key) == false)
    }

    @Test("covers quotas, which the store changes by itself")
    func quotas() async throws {
        let world = try await world(
            EncryptionAtRest(try Self.configuration(#""*.*""#, Self.keys("aesgcm", ("k", Self.one)))))
        try await world.must(
            .post(
                "/api/v1/namespaces/a/resourcequotas",
                #"{"metadata":{"name":"q"},"spec":{"hard":{"secrets":"1"}},"status":{"hard":{"secrets":"1"}}}"#))
        try await world.must(
            .put(
                "/api/v1/namespaces/a/resourcequotas/q/status",
                #"{"metadata":{"name":"q"},"status":{"hard":{"secrets":"1"},"used":{"secrets":"0"}}}"#))
        try await world.must(.post(Self.secrets, Self.secret))
        let quota = try await world.must(.get("/api/v1/namespaces/a/resourcequotas/q"))
        #expect(quota["status.used.secrets"] == "1")
        #expect(try !world.store.isOutdated(world.key("resourcequotas", "q", in: "a")))
        let refused = try await world.ask(.post(Self.secrets, #"{"metadata":{"name":"t"}}"#))
        #expect(refused.status == 403)
    }

    @Test("without the key, gets and lists fail and say which key it is; nothing seems to be deleted")
    func missingKey() async throws {
        let encryption = EncryptionAtRest(
            try Self.configuration(#""secrets""#, Self.keys("aesgcm", ("lost", Self.one))))
        let world = try await World()
        try await world.must(.post(Self.secrets, Self.secret))
        let key = world.key("secrets", "s", in: "a")
        let value = try #require(try world.store.get(key)).value
        _ = try await world.store.put(key, try encryption.encrypted(value, of: key))
        for path in [Self.secrets, "\(Self.secrets)/s", "/api/v1/secrets"] {
            let refused = try await world.ask(.get(path))
            #expect(refused.status == 500)
            #expect(refused["message"]?.contains(#"encrypted with key "lost" of aesgcm"#) == true)
        }
        #expect(try await world.ask(.put("\(Self.secrets)/s", Self.secret)).status == 500)
        #expect(try await world.ask(.delete("\(Self.secrets)/s")).status == 500)
        #expect(try await world.ask(.get("/api/v1/configmaps")).status == 200)
        #expect(try #require(try world.store.get(key)).value.starts(with: Array("k8s:enc:".utf8)))
    }

    @Test(
        "without the key for what the server itself needs, it starts, is not ready, and rejects writes",
        arguments: [
            ("clusterroles", "rbac.authorization.k8s.io", "r"), ("services", "core", "r"),
            ("customresourcedefinitions", "apiextensions.k8s.io", "ponds.example.com"),
        ])
    func missingKeyAtStart(resource: String, group: String, name: String) async throws {
        let encryption = EncryptionAtRest(
            try Self.configuration(#""*.*""#, Self.keys("aesgcm", ("lost", Self.one))))
        let world = try await World()
        let key = world.key(resource, name, in: resource == "services" ? "a" : nil, group: group)
        try world.anotherServer().stop()
        _ = try await world.store.put(key, try encryption.encrypted([], of: key))
        let server = try world.anotherServer()
        defer { server.stop() }
        #expect(server.registry.hub.problem != nil)
        let error = #expect(throws: APIError.self) { try server.registry.checkCachesAreComplete() }
        #expect(error?.message.contains(String(decoding: key, as: UTF8.self)) == true)
        _ = try await world.store.delete(key)
        #expect(server.registry.hub.uncachedKey == nil)
    }
}
