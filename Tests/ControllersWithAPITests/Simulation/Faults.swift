import APIClient
import APIErrors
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
    enum Fate { case answered, refused, lost, storedWithoutAnswer }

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
        var openCalls = 0
        var writes: [Call] = []
        var refused: [Call] = []
        /// Writes of reconciles that had exceeded their budget, and whose results may be incomplete.
        var overBudget: [Call] = []
    }

    let state: Mutex<State>
    private let stories: [Story]
    /// Whether writes are only recorded.
    private let isDryRun: Bool

    init(_ stories: [Story], random: SeededRandom, isDryRun: Bool = false) {
        state = Mutex(State(random: random))
        self.stories = stories
        self.isDryRun = isDryRun
    }

    var hasEnded: Bool { state.withLock { $0.writesLeft <= 0 } }

    func fate(of call: Call) -> Fate {
        if call.address.resource.name == "events" { return .lost }
        let isRefused = stories.contains { $0.concerns(call) && $0.refuses(call) }
        var isOverBudget = false
        do throws(Budget.Exceeded) { try Budget.check() } catch { isOverBudget = error != .cancelled }
        return state.withLock { state in
            if isOverBudget { state.overBudget.append(call) }
            guard !isRefused else {
                state.refused.append(call)
                return .refused
            }
            state.writes.append(call)
            guard !isDryRun, state.writesLeft > 0 else { return .lost }
            state.writesLeft -= 1
            let fails = state.writesLeft == 0 || state.random.chance(permille: state.failuresPermille)
            return fails ? state.random.pick([.refused, .lost, .storedWithoutAnswer]) : .answered
        }
    }

    func count(calls: Int = 0) {
        state.withLock { state in
            state.activity += 1
            state.openCalls += calls
        }
    }

    /// Returns when nothing has happened for `pause`. A busy machine can cause that too early, so no check may fail for it.
    func settle(for pause: Duration) async throws {
        while true {
            let before = state.withLock { $0.activity }
            try await Task.sleep(for: pause)
            if state.withLock({ $0.activity == before && $0.openCalls == 0 }) { return }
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
        case .refused: throw .internalError("a webhook has refused the request")
        case .storedWithoutAnswer: _ = try await counted(send)
        case .lost: break
        }
        throw .noResponse("the connection was lost")
    }

    func get(_ address: ResourceAddress) async throws(APIError) -> Message {
        try await counted { () async throws(APIError) in try await client.get(address) }
    }

    func read(_ path: String) async throws(APIError) -> Value {
        try await counted { () async throws(APIError) in try await client.read(path) }
    }

    func list(_ address: ResourceAddress, _ options: ListOptions) async throws(APIError) -> ObjectList {
        try await counted { () async throws(APIError) in try await client.list(address, options) }
    }

    func watch(_ address: ResourceAddress, _ options: WatchOptions) async throws(APIError) -> any WatchStream {
        let stream = try await counted { () async throws(APIError) in try await client.watch(address, options) }
        return LaggingWatch(stream: stream, resource: address.resource.name, faults: faults)
    }

    func create(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) async throws(APIError)
        -> Message
    {
        try await write(Call(verb: "create", address: address, object: object)) { () async throws(APIError) in
            try await client.create(object, at: address, options)
        }
    }

    func update(_ object: Message, at address: ResourceAddress, _ options: WriteOptions) async throws(APIError)
        -> Message
    {
        try await write(Call(verb: "update", address: address, object: object)) { () async throws(APIError) in
            try await client.update(object, at: address, options)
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
private struct LaggingWatch: WatchStream {
    let stream: any WatchStream
    let resource: String
    let faults: Faults

    func next() async -> WatchEvent? {
        let event = await stream.next()
        var hasLagged = false
        while faults.state.withLock({ $0.lagging.contains(resource) }) {
            hasLagged = true
            do { try await Task.sleep(for: .milliseconds(5)) } catch { return nil }
        }
        faults.count()
        let expires = hasLagged && faults.state.withLock { $0.random.chance(permille: 500) }
        return expires ? .error(.expired("too old resource version")) : event
    }

    func cancel() { stream.cancel() }
}
