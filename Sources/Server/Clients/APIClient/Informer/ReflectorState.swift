import APIErrors
/// State machine that updates a copy of a resource: it lists, then watches from the list's revision, and lists again
/// when the watch cannot continue. Uses no client and no clock.
public struct ReflectorState: Sendable {
    enum Input: Sendable {
        case started
        case page(ObjectList)
        case listFailed(APIError)
        case watching
        case watchFailed(APIError)
        case event(WatchEvent)
        case watchEnded
        case waited
    }

    enum Action: Sendable {
        case list(ListOptions)
        case watch(WatchOptions)
        /// Read the next event of the watch.
        case read
        case wait(Duration)
    }

    /// The effect of an input on the copy.
    public enum Effect: Sendable {
        /// A page of a list, with existing objects. Objects that are on no page, from the first to the one that
        /// completes the list, are gone.
        case page([StoredObject], isFirst: Bool, completesAt: ResourceVersion?)
        case put(StoredObject)
        case remove(StoredObject)
        case advance(ResourceVersion)
    }

    static let pageSize = 500
    static let backoffFirst = Duration.milliseconds(800)
    static let backoffMax: Duration = Retry.pauseMax

    private let selection: Selection
    /// Whether pages of a list were received, and more follow.
    private var isListing = false
    /// Nil until a list is complete, and when a new list is necessary.
    private var position: ResourceVersion?
    private var failures = 0
    private var hasReadEvent = false

    init(_ selection: Selection = Selection()) { self.selection = selection }

    mutating func step(_ input: Input) -> (effect: Effect?, next: Action) {
        switch input {
        case .started, .waited: (nil, resume())
        case .page(let list): receive(list)
        case .listFailed(let error): (nil, restart(after: error))
        case .watching: (nil, .read)
        case .watchFailed(let error): (nil, restart(after: error))
        case .event(.error(let error)): (nil, restart(after: error))
        case .event(let event): receive(event)
        case .watchEnded: (nil, watchAgain())
        }
    }

    /// Starts again with a list, because the copy could not process the server's data.
    mutating func reject() -> Action {
        (position, isListing) = (nil, false)
        return pause()
    }

    private func resume() -> Action {
        guard let position else {
            return .list(ListOptions(selection: selection, limit: ReflectorState.pageSize))
        }
        return .watch(WatchOptions(selection: selection, resourceVersion: position))
    }

    private mutating func receive(_ list: ObjectList) -> (Effect?, Action) {
        let isFirst = !isListing
        isListing = list.continuation != nil
        let revision = isListing ? nil : list.resourceVersion
        let effect = Effect.page(list.items, isFirst: isFirst, completesAt: revision)
        guard let token = list.continuation else {
            position = revision
            return (effect, resume())
        }
        let options = ListOptions(
            selection: selection, limit: ReflectorState.pageSize, continuation: token)
        return (effect, .list(options))
    }

    private mutating func receive(_ event: WatchEvent) -> (Effect?, Action) {
        (failures, hasReadEvent) = (0, true)
        switch event {
        case .added(let object), .modified(let object):
            position = object.resourceVersion
            return (.put(object), .read)
        case .deleted(let object):
            position = object.resourceVersion
            return (.remove(object), .read)
        case .bookmark(let revision, _):
            position = revision
            return (.advance(revision), .read)
        case .error: preconditionFailure("handled by step")
        }
    }

    private mutating func restart(after error: APIError) -> Action {
        isListing = false
        // The resource may come back with other revisions.
        if error.isNotFound { position = nil }
        guard error.isExpired else { return pause() }
        position = nil
        if failures > 0 { return pause() }
        failures += 1
        return resume()
    }

    /// A watch that returned events is restarted without a delay.
    private mutating func watchAgain() -> Action {
        defer { hasReadEvent = false }
        return hasReadEvent ? resume() : pause()
    }

    private mutating func pause() -> Action {
        failures += 1
        let doublings = min(failures - 1, 10)
        return .wait(min(ReflectorState.backoffFirst * (1 << doublings), ReflectorState.backoffMax))
    }
}
