import API
import APIClient
import APIErrors
import Authentication
import Authorization
import FakeAPI
import Foundation
import InProcess
import Kubernetes
import Logging
import PKI
import Registry
import SeededRandomness
import Store
import Synchronization
import Testing
import Wire

@testable import Controllers

/// The real API server with its initial roles and a store in its own directory. Its clock runs, and can be advanced.
final class RealAPI: Sendable {
    let time = ManualTime()
    /// What the controllers' accounts did, and what they were refused.
    let audit = Audit()
    private let server: APIServer
    private let optionalAPIs = {
        var optional = OptionalAPIs(hasPodGroups: true)
        optional.features["StorageVersionMigrator"] = true
        return optional
    }()
    private let store: Store
    private let directory: URL

    init() async throws {
        directory = FileManager.default.temporaryDirectory
            .appendingPathComponent("martlet-controllers-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        var options = StoreOptions()
        options.merge = Registry.merged
        store = try Store.open(directory: directory.path, options: options)
        guard let range = ServiceRange("10.0.0.0/24") else {
            preconditionFailure("the range is well formed")
        }
        let random = Mutex(SeededRandom(seed: 1))
        let registry = try Registry(
            store: store,
            environment: Registry.Environment(
                now: { [time] in time.now }, makeUID: { UUID().uuidString.lowercased() },
                random: { random.withLock { $0.next() } }, isTimeZone: { $0 == "UTC" }),
            serviceRange: range, authorizer: Authorizer(),
            tokens: TokenRequests(issuer: "tests", audiences: ["tests"]) { _ in "a.b.c" }, optionalAPIs: optionalAPIs)
        server = APIServer(
            authenticator: Authenticator(tokens: StaticTokens()),
            nonResourceEndpoints: NonResourceEndpoints(jsonWebKeys: "{}", issuer: "tests") {
                Timestamp(seconds: 0)
            },
            registry: registry,
            metrics: Metrics { Metrics.ProcessUsage(cpuSeconds: 0, residentBytes: 0) })
        for object in BootstrapPolicy.objects(for: optionalAPIs) {
            let namespace = object.objectMeta.namespace
            if !namespace.isEmpty { try await ensure(namespace) }
            let address = ResourceAddress(object.type, namespace: namespace)
            _ = try await admin.create(object, at: address, WriteOptions())
        }
    }

    deinit {
        server.stop()
        store.close()
        do { try FileManager.default.removeItem(at: directory) } catch {
            print("\(directory.path) stays: \(error)")
        }
    }

    var revision: ResourceVersion { ResourceVersion(UInt64(store.revision.number)) }

    /// May do everything.
    var admin: any APIClient { InProcessClient(server: server, as: .system) }

    /// Makes a namespace if it is not there.
    func ensure(_ name: String) async throws(APIError) {
        do throws(APIError) {
            _ = try await admin.create(CoreV1.Namespace { $0.metadata.name = name })
        } catch {
            guard error.isAlreadyExists else { throw error }
        }
    }

    /// All controllers, each under its own account.
    func controllers(
        _ settings: ControllerSettings, logger: Logger, time: (any TimeSource)? = nil,
        wrap: @escaping @Sendable (any APIClient, _ user: String) -> any APIClient
    ) -> ControllerSet {
        var settings = settings
        settings.rootCertificates = "PEM"
        settings.signToken = { _ in "a.b.c" }
        settings.optionalAPIs = optionalAPIs
        return ControllerSet(
            clients: { [server] identity in
                let user = UserInfo(name: identity.user, groups: identity.groups)
                return wrap(InProcessClient(server: server, as: user), identity.user)
            },
            time: time ?? self.time, logger: logger, settings: settings)
    }

    /// Runs all controllers while `body` does.
    func withControllers(_ body: () async throws -> Void) async throws {
        var settings = ControllerSettings()
        settings.certificateAuthority = try .makeSelfSigned(
            commonName: "ca", nowSeconds: time.now.seconds, validSeconds: 365 * 24 * 3600)
        settings.cloud = IPv4Range("192.0.2.0/24").map(LocalCloud.init)
        settings.hasCloudRoutes = true
        let controllers = controllers(settings, logger: Logger(label: "test")) { [audit] client, user in
            AuditedClient(client: client, user: user, audit: audit)
        }
        let running = Task { await controllers.run() }
        // Failed writes are tried again after a while.
        let clock = Task { [time] in
            while !Task.isCancelled {
                try await Task.sleep(for: .milliseconds(5))
                time.advance(by: .milliseconds(5))
            }
        }
        let result: Result<Void, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        clock.cancel()
        running.cancel()
        await running.value
        try result.get()
    }

    /// Returns when `condition` holds. Fails as soon as a controller is refused something, since it
    /// might wait for that for ever. A suite that waits has a time limit.
    func until(_ condition: () async throws -> Bool) async throws {
        while try await !condition() {
            try #require(audit.refusals == [])
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    /// The object of this name, or nil.
    func find<Kind: MessageView>(
        _ kind: Kind.Type, _ name: String, in namespace: String? = nil
    ) async throws(APIError) -> Kind? {
        do throws(APIError) {
            return try await admin.get(kind, namespace: namespace, name: name)
        } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }

    /// Whether a pod is gone, or being deleted.
    func isGoing(_ pod: String, in namespace: String) async throws -> Bool {
        try await find(CoreV1.Pod.self, pod, in: namespace)?.metadata.isBeingDeleted ?? true
    }

    /// Changes the object of this name as it is now.
    func change<Kind: MessageView>(
        _ kind: Kind.Type, _ name: String, in namespace: String? = nil, _ part: String? = nil,
        _ body: (inout Kind) -> Void
    ) async throws(APIError) {
        while true {
            var object = try await admin.get(kind, namespace: namespace, name: name)
            body(&object)
            do throws(APIError) {
                let address = ResourceAddress(of: object.tree, subresource: part)
                _ = try await admin.update(object.tree, at: address, WriteOptions())
                return
            } catch {
                guard error.isConflict else { throw error }
            }
        }
    }
}

extension CoreV1.Container {
    init(named name: String) {
        self.init {
            $0.name = name
            $0.image = "example.com/web:1"
        }
    }
}

/// Writes down who wrote something, and who was refused it for lack of a right.
final class Audit: Sendable {
    private struct Record {
        var writers: Set<String> = []
        var refusals: Set<String> = []
        var transactions: [[String]] = []
    }

    private let record = Mutex(Record())

    var writers: Set<String> { record.withLock { $0.writers } }
    var refusals: [String] { record.withLock { $0.refusals.sorted() } }

    /// The successful writes of each stored transaction, without those of events.
    var transactions: [[String]] { record.withLock { $0.transactions } }

    fileprivate func note(transaction writes: [String]) {
        record.withLock { if !writes.isEmpty { $0.transactions.append(writes) } }
    }

    fileprivate func note(_ user: String, _ failure: APIError?, isWrite: Bool) {
        record.withLock { record in
            if failure == nil, isWrite { record.writers.insert(user) }
            // Nobody may create anything in a namespace that is being deleted.
            guard let failure, failure.code == 403, !failure.isNamespaceTerminating else { return }
            record.refusals.insert(failure.message)
        }
    }
}

/// A client whose calls are written down.
private struct AuditedClient: APIClient {
    let client: any APIClient
    let user: String
    let audit: Audit

    private final class Writes: Sendable { let all = Mutex<[String]>([]) }

    @TaskLocal private static var ofTransaction: Writes?

    func transaction(_ work: () async -> Void) async -> StoredVersions? {
        let writes = Writes()
        let versions = await Self.$ofTransaction.withValue(writes) { await client.transaction(work) }
        if versions != nil { audit.note(transaction: writes.all.withLock { $0 }) }
        return versions
    }

    private func audited<Answer: Sendable>(
        write: (verb: String, address: ResourceAddress)? = nil, _ call: () async throws(APIError) -> Answer
    ) async throws(APIError) -> Answer {
        let isWrite = write.map { !$0.address.isOfEvents } ?? false
        do throws(APIError) {
            let answer = try await call()
            if let write, isWrite, let account = user.split(separator: ":").last {
                Self.ofTransaction?.all.withLock {
                    $0.append("\(account) \(write.verb) \(write.address.resource.name)")
                }
            }
            audit.note(user, nil, isWrite: isWrite)
            return answer
        } catch {
            audit.note(user, error, isWrite: isWrite)
            throw error
        }
    }

    func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        try await audited { () async throws(APIError) in try await client.get(address) }
    }

    func read(_ path: String) async throws(APIError) -> Value {
        try await audited { () async throws(APIError) in try await client.read(path) }
    }

    func list(
        _ address: ResourceAddress, _ options: ListOptions
    ) async throws(APIError) -> ObjectList {
        try await audited { () async throws(APIError) in try await client.list(address, options) }
    }

    func watch(
        _ address: ResourceAddress, _ options: WatchOptions
    ) async throws(APIError) -> any WatchStream {
        try await audited { () async throws(APIError) in try await client.watch(address, options) }
    }

    func create(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await audited(write: ("create", address)) { () async throws(APIError) in
            try await client.create(object, at: address, options)
        }
    }

    func update(
        _ object: Message, at address: ResourceAddress, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await audited(write: ("update", address)) { () async throws(APIError) in
            try await client.update(object, at: address, options)
        }
    }

    func patch(
        _ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions
    ) async throws(APIError) -> Message {
        try await audited(write: ("patch", address)) { () async throws(APIError) in
            try await client.patch(address, patch, options)
        }
    }

    func delete(
        _ address: ResourceAddress, _ options: DeleteOptions
    ) async throws(APIError) -> Message {
        try await audited(write: ("delete", address)) { () async throws(APIError) in
            try await client.delete(address, options)
        }
    }

    func deleteCollection(
        _ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions
    ) async throws(APIError) {
        try await audited(write: ("delete", address)) { () async throws(APIError) in
            try await client.deleteCollection(address, options, selection)
        }
    }
}

extension ResourceAddress {
    fileprivate var isOfEvents: Bool { resource.name == "events" }
}
