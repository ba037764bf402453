import API
import APIErrors
import Audit
import Authentication
import Authorization
import Foundation
import Kubernetes
import Registry
import Store
import Synchronization
import Threads
import Wire

/// An API server without sockets, with a store in its own directory and the namespaces `a` and `b`. Its clock
/// advances only when a test or a pause moves it, and its random bits count up.
final class World: Sendable {
    let server: APIServer
    let store: Store
    let time: ManualTime
    private let directory: URL
    private let services: String
    private let counter = Counter()

    init(
        services: String = "10.0.0.0/24", namespaces: [String] = ["a", "b"],
        time: ManualTime = ManualTime(), collectionDeletionMax: Duration = .seconds(34),
        options: StoreOptions = StoreOptions(), admission: AdmissionSettings = AdmissionSettings(),
        forwarder: (any RequestForwarder)? = nil, audit: AuditLog? = nil,
        longRequests: (any ThreadPool)? = nil,
        limits: RequestLimits = RequestLimits(), tokenLifetime: TokenLifetime = TokenLifetime(),
        optionalAPIs: OptionalAPIs = OptionalAPIs(), flags: [String: String] = [:], keysURL: String? = nil,
        recipeUse: RecipeUse = .repeated
    ) async throws {
        directory = FileManager.default.temporaryDirectory
            .appendingPathComponent("martlet-api-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        var options = options
        options.merge = Registry.merged
        options.passes = Registry.isOpenContainer
        store = try Store.open(directory: directory.path, options: options)
        self.services = services
        self.time = time
        server = try Self.server(
            over: store, services, counter, time, collectionDeletionMax, admission, forwarder, audit, longRequests,
            limits, tokenLifetime, optionalAPIs, flags, keysURL, recipeUse)
        for name in namespaces {
            try await must(.post("/api/v1/namespaces", #"{"metadata":{"name":"\#(name)"}}"#))
            try await must(
                .post(
                    "/api/v1/namespaces/\(name)/serviceaccounts", #"{"metadata":{"name":"default"}}"#))
        }
    }

    /// Another server over the same store, as another member has one. To be stopped.
    func anotherServer(among members: (any OtherMembers)? = nil) throws -> APIServer {
        try Self.server(over: store, services, counter, time, .seconds(34), hasBuiltInObjects: false, members: members)
    }

    private static func server(
        over store: Store, _ services: String, _ counter: Counter, _ time: ManualTime,
        _ collectionDeletionMax: Duration, _ admission: AdmissionSettings = AdmissionSettings(),
        _ forwarder: (any RequestForwarder)? = nil, _ audit: AuditLog? = nil,
        _ longRequests: (any ThreadPool)? = nil,
        _ limits: RequestLimits = RequestLimits(), _ tokenLifetime: TokenLifetime = TokenLifetime(),
        _ optionalAPIs: OptionalAPIs = OptionalAPIs(), _ flags: [String: String] = [:], _ keysURL: String? = nil,
        _ recipeUse: RecipeUse = .repeated, hasBuiltInObjects: Bool = true, members: (any OtherMembers)? = nil
    ) throws -> APIServer {
        guard let range = ServiceRange(services) else { throw WorldError(what: services) }
        var environment = Registry.Environment(
            now: { time.now }, makeUID: { counter.uid() }, random: { counter.next() },
            isTimeZone: { $0 == "UTC" }, sleep: { try await time.pause(for: $0) })
        environment.collectionDeletionMax = collectionDeletionMax
        environment.recipeUse = recipeUse
        environment.otherMembers = members
        let registry = try Registry(
            store: store, environment: environment,
            serviceRange: range, authorizer: Authorizer(),
            tokens: TokenRequests(issuer: "tests", audiences: ["tests"], lifetime: tokenLifetime) { _ in "a.b.c" },
            admission: admission, optionalAPIs: optionalAPIs)
        var tokens = StaticTokens()
        tokens.add("admin", UserInfo(name: "admin", groups: ["system:masters"]))
        tokens.add("alice", UserInfo(name: "alice", groups: ["devs"]))
        for node in ["n1", "n2"] {
            tokens.add(node, UserInfo(name: "system:node:\(node)", groups: ["system:nodes"]))
        }
        return APIServer(
            authenticator: Authenticator(tokens: tokens),
            nonResourceEndpoints: NonResourceEndpoints(
                jsonWebKeys: "{}", issuer: "tests", jsonWebKeysURL: keysURL, now: { Timestamp(seconds: 0) },
                serverURL: { "https://192.0.2.1:6443" }),
            registry: registry,
            metrics: Metrics(
                process: { Metrics.ProcessUsage(cpuSeconds: 0, residentBytes: 0) },
                families: { registry.families + limits.families }),
            limits: limits,
            longRequests: longRequests.map { pool in LongRequests(cores: 1) { _ in pool } } ?? LongRequests(),
            forwarding: ForwardingSettings(forwarder: forwarder), audit: audit, flags: flags,
            hasBuiltInObjects: { hasBuiltInObjects })
    }

    deinit {
        server.stop()
        store.close()
        try? FileManager.default.removeItem(at: directory)
    }

    /// Numbers that never come twice.
    private final class Counter: Sendable {
        private let count = Mutex<UInt64>(0)

        func next() -> UInt64 {
            count.withLock { count in
                count += 1
                return count
            }
        }

        func uid() -> String { String(format: "00000000-0000-4000-8000-%012llx", next()) }
    }
}

/// A time of day that only tests move. Whoever waits for time to pass moves it on, and so waits for
/// nothing.
final class ManualTime: Sendable {
    private let state = Mutex(State())

    private struct State {
        var elapsed = Duration.zero
        var pauses: [Duration] = []
        var onPause: @Sendable (Int) async throws -> Void = { _ in }
    }

    var now: Timestamp {
        Timestamp(seconds: 1_700_000_000 + state.withLock { $0.elapsed }.components.seconds)
    }

    /// How long the server has waited each time.
    var pauses: [Duration] { state.withLock { $0.pauses } }

    func advance(by duration: Duration) { state.withLock { $0.elapsed += duration } }

    /// Runs `body` in each pause, with the number of pauses until then.
    func whilePausing(_ body: @escaping @Sendable (Int) async throws -> Void) {
        state.withLock { $0.onPause = body }
    }

    fileprivate func pause(for duration: Duration) async throws {
        let (body, count) = state.withLock { state in
            state.elapsed += duration
            state.pauses.append(duration)
            return (state.onPause, state.pauses.count)
        }
        try await body(count)
    }
}

struct WorldError: Error {
    let what: String
}

/// A request as a test writes it.
struct Call: Sendable {
    var method: String
    var target: String
    var body = ""
    var headers: [String: String] = [:]
    var token = "admin"
    /// The protocol that the client wants to continue with.
    var upgrade: String?

    static func get(_ target: String) -> Call { Call(method: "GET", target: target) }
    static func delete(_ target: String, _ body: String = "") -> Call {
        Call(method: "DELETE", target: target, body: body)
    }
    static func post(_ target: String, _ body: String) -> Call {
        Call(method: "POST", target: target, body: body)
    }
    static func put(_ target: String, _ body: String) -> Call {
        Call(method: "PUT", target: target, body: body)
    }
    /// A merge patch.
    static func merge(_ target: String, _ body: String) -> Call {
        Call(
            method: "PATCH", target: target, body: body,
            headers: ["content-type": "application/merge-patch+json"])
    }

    func with(_ name: String, _ value: String) -> Call {
        var call = self
        call.headers[name] = value
        return call
    }

    func by(_ token: String) -> Call {
        var call = self
        call.token = token
        return call
    }

    var request: APIRequest {
        let body = Array(body.utf8)
        var request = APIRequest(
            method: method, target: target, headers: HeaderFields(headers.map { ($0.key, $0.value) }),
            credentials: Credentials(authorization: "Bearer \(token)"),
            body: { () throws(APIError) in body })
        if let upgrade { request.stream = { ClientStream(.upgrade(to: upgrade)) { nil } } }
        return request
    }
}

/// An answer; its JSON can be looked into by paths such as `items.0.metadata.name`.
struct Answer {
    let status: Int
    let contentType: String
    /// The Warning headers.
    let warnings: [String]
    let bytes: [UInt8]
    private let json: Any?

    init(_ response: APIResponse, _ bytes: [UInt8]) {
        status = response.status
        contentType = response.contentType
        warnings = response.headers.filter { $0.0 == "warning" }.map { $0.1 }
        self.bytes = bytes
        json = try? JSONSerialization.jsonObject(with: Data(bytes), options: .fragmentsAllowed)
    }

    /// What stands at a path as text; nil if there is nothing.
    subscript(path: String) -> String? { dig(path).map { "\($0)" } }

    /// Each item's value at a path.
    func each(_ path: String, in list: String = "items") -> [String] {
        (0..<count(list)).compactMap { self["\(list).\($0).\(path)"] }
    }

    /// An annotation of the object; their names have dots, which paths have not.
    func annotation(_ name: String) -> String? {
        (dig("metadata.annotations") as? [String: Any])?[name].map { "\($0)" }
    }

    func count(_ path: String) -> Int { (dig(path) as? [Any])?.count ?? 0 }

    var text: String { String(decoding: bytes, as: UTF8.self) }

    private func dig(_ path: String) -> Any? {
        var here = json
        for part in path.split(separator: ".") {
            if let list = here as? [Any], let index = Int(part) {
                here = list.indices.contains(index) ? list[index] : nil
            } else {
                here = (here as? [String: Any])?[String(part)]
            }
        }
        return here
    }
}

extension World {
    /// Returns the response before its body is read.
    func respond(_ call: Call, by other: APIServer? = nil) async -> APIResponse {
        await (other ?? server).respond(to: call.request)
    }

    func ask(_ call: Call, of other: APIServer? = nil) async throws -> Answer {
        let response = await respond(call, by: other)
        switch response.body {
        case .bytes(let bytes): return Answer(response, bytes)
        case .stream(let write):
            let sink = Sink()
            try await write(sink)
            return Answer(response, sink.bytes)
        case .watch(let feed): return Answer(response, await feed.all())
        }
    }

    /// Asks, and fails the test unless the answer is a success.
    @discardableResult
    func must(_ call: Call) async throws -> Answer {
        let answer = try await ask(call)
        guard (200..<300).contains(answer.status) else {
            throw WorldError(what: "\(call.method) \(call.target): \(answer.text)")
        }
        return answer
    }

    /// Gives groups one more right in the whole cluster, as RBAC describes rules.
    func grant(_ groups: String..., rule: String) async throws {
        let (path, name) = ("/apis/rbac.authorization.k8s.io/v1", "role-\(store.revision)")
        try await must(
            .post(
                "\(path)/clusterroles", #"{"metadata":{"name":"\#(name)"},"rules":[\#(rule)]}"#))
        let subjects = groups.map { #"{"kind":"Group","name":"\#($0)"}"# }.joined(separator: ",")
        try await must(
            .post(
                "\(path)/clusterrolebindings",
                #"""
                {"metadata":{"name":"\#(name)"},"subjects":[\#(subjects)],"roleRef":
                 {"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"\#(name)"}}
                """#))
    }

    /// A config map with a value `v`.
    @discardableResult
    func configMap(_ name: String, in namespace: String = "a", labels: String = "{}", v: String = "1")
        async throws -> Answer
    {
        try await must(
            .post(
                "/api/v1/namespaces/\(namespace)/configmaps",
                #"""
                {"metadata":{"name":"\#(name)","labels":\#(labels)},"data":{"v":"\#(v)"}}
                """#))
    }

    /// A pod of one container; on a node if `node` says one.
    @discardableResult
    func pod(_ name: String, node: String = "", grace: Int = 30, finalizers: String = "[]")
        async throws -> Answer
    {
        try await must(
            .post(
                "/api/v1/namespaces/a/pods",
                #"""
                {"metadata":{"name":"\#(name)","finalizers":\#(finalizers)},"spec":{"nodeName":"\#(node)",
                "terminationGracePeriodSeconds":\#(grace),"containers":[{"name":"c","image":"i"}]}}
                """#))
    }
}

extension WatchFeed {
    /// All that the watch tells until it is over.
    fileprivate func all() async -> [UInt8] {
        let (rings, bell) = AsyncStream.makeStream(
            of: Void.self, bufferingPolicy: .bufferingNewest(1))
        onWake { bell.yield() }
        bell.yield()
        var told: [UInt8] = []
        for await _ in rings {
            var step = next()
            while case .bytes(let bytes) = step {
                told += bytes
                step = next()
            }
            guard case .wait = step else { break }
        }
        return told
    }
}

/// Collects what a stream writes.
private final class Sink: BodyWriter {
    private let collected = Mutex<[UInt8]>([])

    var bytes: [UInt8] { collected.withLock { $0 } }

    func write(_ bytes: [UInt8]) async throws { collected.withLock { $0 += bytes } }
}
