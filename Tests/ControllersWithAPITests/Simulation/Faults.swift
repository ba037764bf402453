import APIClient
import APIErrors
import Kubernetes
import SeededRandomness
import Synchronization
import Wire

/// A write of a controller.
struct Call: Sendable, CustomStringConvertible {
    let verb: String
    let address: ResourceAddress
    var object: Message?

    func isDeletion(of resource: String) -> Bool { verb == "delete" && address.resource.name == resource }

    func isCreation(of resource: String) -> Bool { verb == "create" && address.resource.name == resource }

    var description: String { "\(verb) \(address)" }
}

/// What happens to the calls of one process of the controllers.
final class Faults: Sendable {
    enum Fate { case answered, refused(APIError), lost, storedWithoutAnswer }

    struct State {
        var random: SeededRandom
        /// The share of writes that fail, besides those that a story always refuses.
        var failuresPermille = 0
        /// The process ends at this write.
        var writesLeft = Int.max
        /// The resources whose watches deliver nothing.
        var lagging: Set<String> = []
        /// Grows with each call, response and event.
        var activity = 0
        /// Requests without a response, and events that an informer is handling.
        var openCalls = 0
        var writes: [Call] = []
        var refused: [Call] = []
        /// Writes of reconciles that had exceeded their budget, and whose results may be incomplete.
        var overBudget: [Call] = []
    }

    /// A webhook chooses its code and its reason. The others come from a proxy or a server that is starting.
    private static let refusals: [APIError] =
        [
            (400, .badRequest), (401, .unauthorized), (403, .forbidden), (404, .notFound), (405, .methodNotAllowed),
            (409, .conflict), (409, .alreadyExists), (410, .gone), (413, .requestEntityTooLarge),
            (415, .unsupportedMediaType), (422, .invalid), (429, .tooManyRequests), (500, .internalError),
            (503, .serviceUnavailable), (504, .timeout),
        ].map { APIError(code: $0, reason: $1, message: "a webhook has refused the request").triggered(by: .webhook) }
        + [404, 502, 503].map { APIError(code: $0, reason: .unknown, message: "the request has not arrived") }

    let state: Mutex<State>
    let world: World
    private let stories: [Story]
    /// Whether writes are only recorded.
    private let isDryRun: Bool

    init(_ stories: [Story], _ world: World, random: SeededRandom, isDryRun: Bool = false) {
        state = Mutex(State(random: random))
        self.stories = stories
        self.world = world
        self.isDryRun = isDryRun
    }

    var hasEnded: Bool { state.withLock { $0.writesLeft <= 0 } }

    func fate(of call: Call) -> Fate {
        guard world.count(call.address) else { return .lost }
        if let event = call.object.flatMap(CoreV1.Event.init) {
            world.state.withLock { if event.type == "Warning" { $0.events.append(event) } }
            return .lost
        }
        let isRefused = stories.contains { $0.concerns(call) && $0.refuses(call) && world.isHindered($0) }
        var isOverBudget = false
        do throws(Budget.Exceeded) { try Budget.check() } catch { isOverBudget = error != .cancelled }
        return state.withLock { state in
            if isOverBudget { state.overBudget.append(call) }
            let refusal = Fate.refused(state.random.pick(Self.refusals))
            guard !isRefused else {
                state.refused.append(call)
                return refusal
            }
            state.writes.append(call)
            guard !isDryRun, state.writesLeft > 0 else { return .lost }
            state.writesLeft -= 1
            let fails = state.writesLeft == 0 || state.random.chance(permille: state.failuresPermille)
            return fails ? state.random.pick([refusal, refusal, .lost, .storedWithoutAnswer]) : .answered
        }
    }

    func admitted(_ object: Message, at address: ResourceAddress) -> Message {
        var object = object
        for story in stories where story.namespace == address.namespace && world.isHindered(story) {
            story.alters(&object)
        }
        return object
    }

    func count(calls: Int = 0) {
        state.withLock { state in
            state.activity += 1
            state.openCalls += calls
        }
    }

    /// Returns when the controllers wait for the time or for a change. Each pause lets all other tasks take a step, so a
    /// busy machine does not end this earlier.
    func settle(_ queues: WorkQueueMetrics, pauses: Int = 4) async throws {
        var quiet = 0
        while quiet < pauses {
            let before = state.withLock { $0.activity }
            try await Task.sleep(for: .milliseconds(quiet == 0 ? 5 : 1))
            let isQuiet = state.withLock { $0.activity == before && $0.openCalls == 0 }
            quiet = isQuiet && !queues.isBusy ? quiet + 1 : 0
        }
    }
}

struct FaultyClient: APIClient {
    let client: any APIClient
    let faults: Faults

    private func counted<Answer: Sendable>(_ send: () async throws(APIError) -> Answer) async throws(APIError) -> Answer
    {
        faults.count(calls: 1)
        defer { faults.count(calls: -1) }
        return try await send()
    }

    private func write<Answer: Sendable>(_ call: Call, _ send: () async throws(APIError) -> Answer)
        async throws(APIError) -> Answer
    {
        switch faults.fate(of: call) {
        case .answered: return try await counted(send)
        case .refused(let error): throw error
        case .storedWithoutAnswer: _ = try await counted(send)
        case .lost: break
        }
        throw .noResponse("the connection was lost")
    }

    func transaction(_ work: () async -> Void) async -> StoredVersions? {
        faults.count(calls: 1)
        defer { faults.count(calls: -1) }
        return await client.transaction(work)
    }

    func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        _ = faults.world.count(address)
        return try await counted { () async throws(APIError) in try await client.get(address) }
    }

    func read(_ path: String) async throws(APIError) -> Value {
        if path.hasPrefix("/apis/external.metrics.k8s.io/v1beta1/") {
            let item = ValueMap([("value", .string("\(faults.world.state.withLock { $0.load })"))])
            return .map(ValueMap([("items", .list([.map(item)]))]))
        }
        return try await counted { () async throws(APIError) in try await client.read(path) }
    }

    func list(_ address: ResourceAddress, _ options: ListOptions) async throws(APIError) -> ObjectList {
        _ = faults.world.count(address)
        return try await counted { () async throws(APIError) in try await client.list(address, options) }
    }

    func watch(_ address: ResourceAddress, _ options: WatchOptions) async throws(APIError) -> any WatchStream {
        let stream = try await counted { () async throws(APIError) in try await client.watch(address, options) }
        return LaggingWatch(stream: stream, resource: address.resource.name, faults: faults)
    }

    func create(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) async throws(APIError)
        -> Message
    {
        try await write(Call(verb: "create", address: address, object: object)) { () async throws(APIError) in
            try await client.create(faults.admitted(object, at: address), at: address, options)
        }
    }

    func update(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) async throws(APIError)
        -> Message
    {
        try await write(Call(verb: "update", address: address, object: object)) { () async throws(APIError) in
            try await client.update(faults.admitted(object, at: address), at: address, options)
        }
    }

    func patch(_ address: ResourceAddress, _ patch: Patch, _ options: WriteOptions) async throws(APIError) -> Message {
        try await write(Call(verb: "patch", address: address)) { () async throws(APIError) in
            try await client.patch(address, patch, options)
        }
    }

    func delete(_ address: ResourceAddress, _ options: DeleteOptions) async throws(APIError) -> Message {
        try await write(Call(verb: "delete", address: address)) { () async throws(APIError) in
            try await client.delete(address, options)
        }
    }

    func deleteCollection(_ address: ResourceAddress, _ options: DeleteOptions, _ selection: ListOptions)
        async throws(APIError)
    {
        try await write(Call(verb: "delete", address: address)) { () async throws(APIError) in
            try await client.deleteCollection(address, options, selection)
        }
    }
}

/// After a lag, every other watch expires. Its informer then lists again, and sees only the sum of the changes.
private final class LaggingWatch: WatchStream {
    private let stream: any WatchStream
    private let resource: String
    private let faults: Faults
    private let isHandled = Mutex(false)

    init(stream: any WatchStream, resource: String, faults: Faults) {
        self.stream = stream
        self.resource = resource
        self.faults = faults
    }

    deinit { set(isHandled: false) }

    private func set(isHandled new: Bool) {
        if isHandled.withLock({ exchange(&$0, with: new) }) != new { faults.count(calls: new ? 1 : -1) }
    }

    func next() async -> WatchEvent? {
        set(isHandled: false)
        let event = await stream.next()
        var hasLagged = false
        while faults.state.withLock({ $0.lagging.contains(resource) }) {
            hasLagged = true
            do { try await Task.sleep(for: .milliseconds(5)) } catch { return nil }
        }
        let expires = hasLagged && faults.state.withLock { $0.random.chance(permille: 500) }
        switch event {
        case .added?, .modified?, .deleted?: set(isHandled: !expires)
        default: faults.count()
        }
        return expires ? .error(.expired("too old resource version")) : event
    }

    func cancel() {
        set(isHandled: false)
        stream.cancel()
    }
}
