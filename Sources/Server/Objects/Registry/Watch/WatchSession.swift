public import APIErrors
import Kubernetes
import Store
import StoreCore
import Synchronization
public import Wire

/// One client's watch. Returns the existing objects if requested, then the changes since the requested revision, then
/// new changes.
public final class WatchSession: Sendable {
    /// An item for the client.
    public enum Item: Sendable {
        case event(EventType, ObjectEvent)
        /// An object that existed when the watch began.
        case initial(EncodedObject)
        case bookmark(Revision, endsInitialEvents: Bool)
        case error(APIError)
    }

    typealias Conversions = @Sendable ([Item]) async -> [Item]

    public let type: MessageType
    /// The source of its changes: ``WatchHub/Subject/id``.
    let subject: ObjectIdentifier
    let interest: SessionIndex.Interest
    var requiredLabels: [(key: String, value: String)] { selection.requiredLabels }
    let isInProcess: Bool
    private let kind: CustomKind?
    /// Converts items with a webhook; nil if none is needed.
    private let convert: Conversions?
    /// What items pass through before the reader gets them: ``convert`` and ``Operation/watchFault``.
    private let detour: Conversions?
    private let namespace: String?
    private let selection: Selection
    private let conversion: Conversion?
    private let hub: WatchHub
    private let state: Mutex<State>
    /// The audit log's record is complete when it is released.
    private let audit: (any OperationAudit)?
    /// Released when the existing objects have been returned.
    private let slot: (any RequestSlot)?

    /// The maximum number of pending changes. If a slow client exceeds it, the watch ends, and the client starts a new
    /// one.
    private static let waitingEventsMax = 10_000
    /// The maximum size of the objects in pending changes, with the same effect.
    private static let waitingBytesMax = 32 * 1024 * 1024
    /// Pending changes are charged to the user from this size on.
    private static let chargedBytesMin: Int = 32 * 1024
    /// The number of changes to read from the log at a time.
    private static let historyEvents = 500
    /// The number of pages to search before other tasks on the reader's thread can run.
    private static let stepsMax = 16

    fileprivate enum Phase {
        case initial(ListResult.Pages, endsWithBookmark: Bool)
        /// Reads history from the log, up to the first live event.
        case history(WatchHistory)
        case live
        case ended
    }

    /// The reader to notify when items are available.
    fileprivate enum Reader {
        case none
        /// Suspended in ``next()``.
        case task(CheckedContinuation<Void, Never>)
        /// A function to call, if the reader found no items since the last call.
        case callback(@Sendable () -> Void, isAsleep: Bool)
    }

    fileprivate struct State {
        var phase: Phase
        /// All changes up to this revision have been returned. Never decreases.
        var position: Revision
        var live: [ObjectEvent] = []
        /// The size of the objects in `live`.
        var liveBytes = 0
        var account: (any WatchAccount)?
        /// For `live`, and for the changes that the reader has taken last.
        var charges: (live: [any AnyObject & Sendable], taken: [any AnyObject & Sendable]) = ([], [])
        /// Whether items are on their detour.
        var isConverting = false
        var converted: [WatchSession.Item] = []
        /// The revision of a pending bookmark, which may be sent with a newer one.
        var bookmark: Revision?
        var errors: [APIError] = []
        var reader = Reader.none
        var isOver = false
        var pace: WatchTimer
    }

    /// - Parameters:
    ///   - after: The watch returns changes after this revision; nil to begin with the existing objects.
    ///   - list: Returns the list of existing objects.
    init(
        _ operation: Operation, selection: Selection, after: Revision?, hub: WatchHub,
        convert: Conversions? = nil, list: () throws(APIError) -> ListResult
    ) throws(APIError) {
        let options = operation.list
        type = operation.type
        kind = operation.definition?.custom
        self.convert = convert
        detour = operation.watchFault.map { Self.applying($0, then: convert) } ?? convert
        subject = kind.map { ObjectIdentifier($0) } ?? ObjectIdentifier(type)
        namespace = operation.namespace
        self.selection = selection
        interest = SessionIndex.Interest(selection, namespace: namespace)
        conversion = operation.conversion
        (audit, slot) = (operation.audit, operation.slot)
        self.hub = hub
        isInProcess = operation.channel == .component
        isTimed = options.timeoutSeconds != nil || options.allowsBookmarks
        let pace = WatchTimer(
            timeoutSeconds: options.timeoutSeconds, sendsBookmarks: options.allowsBookmarks)
        state = Mutex(State(phase: .live, position: after ?? .none, pace: pace))
        let (lastChange, liveAfter) = hub.add(self)
        if let after {
            slot?.release()
            let oldest = max(hub.store.compactedRevision, hub.store.incompleteThrough)
            let isResumed = !options.resourceVersion.isEmpty && options.resourceVersion != "0"
            if after < oldest {
                fail(.tooOldResourceVersion(requested: after.number, oldest: oldest.number))
            } else if isResumed, after <= lastChange || after > liveAfter, let error = resumeError(at: after) {
                fail(error)
            } else if after < min(lastChange, liveAfter) {
                state.withLock { $0.phase = .history(WatchHistory(through: liveAfter)) }
            }
        } else {
            // What a webhook has to convert is converted, and selected, when it is read.
            let pages: ListResult.Pages
            do throws(APIError) { pages = try list().candidates } catch {
                hub.remove(self)
                throw error
            }
            let bookmarks = options.sendsInitialEvents == true && options.allowsBookmarks
            state.withLock { $0.phase = .initial(pages, endsWithBookmark: bookmarks) }
        }
    }

    private static func applying(_ fault: @escaping Conversions, then convert: Conversions?) -> Conversions {
        { stored in
            let items: [Item] = await fault(stored)
            return await convert?(items) ?? items
        }
    }

    /// On etcd, several changes can have one revision, and a client that names it may have received only the first.
    ///
    /// Events are exempt, as in Kubernetes: they expire together, and no write follows that a new list could name.
    private func resumeError(at revision: Revision) -> APIError? {
        let store = hub.store
        guard store.isCopy, type !== CoreV1.Event.messageType, revision <= store.revision else { return nil }
        do throws(StoreError) {
            let changes = try store.events(
                in: hub.range(of: type, namespace: namespace), after: Revision(revision.number - 1), through: revision)
            guard changes.events.count > 1 else { return nil }
            return .expired("several changes have the resource version \(revision): list again")
        } catch { return APIError(store: error) }
    }

    /// Whether the session needs ``tick(_:)`` every second.
    let isTimed: Bool

    deinit { state.withLock { $0.takeWaking() }?() }

    /// Holds the account until the session is released, and charges pending changes to it.
    package func charge(to account: any WatchAccount) { state.withLock { $0.account = account } }

    // MARK: Input from the hub

    /// Adds events. They must be newer than all previous ones, and contain all events of their revisions.
    func offer(_ events: [ObjectEvent]) {
        let wantsAll: Bool = namespace == nil || events.allSatisfy { $0.namespace == namespace }
        let own = wantsAll ? events : events.filter { $0.namespace == namespace }
        guard !own.isEmpty else { return }
        wake { state in
            guard !state.isOver else { return false }
            for event in own {
                guard state.live.count < Self.waitingEventsMax, state.liveBytes < Self.waitingBytesMax else {
                    // The client continues after the last revision that it has seen, so it gets all of one or nothing.
                    while state.live.last?.revision == event.revision { state.live.removeLast() }
                    state.isOver = true
                    break
                }
                state.live.append(event)
                state.liveBytes += event.byteCount
                guard state.liveBytes < Self.chargedBytesMin || state.charge(event) else { break }
            }
            return true
        }
    }

    /// Advances the timer by a second. All changes up to `offered` have been added.
    func tick(_ offered: Revision) {
        wake { state in
            // A bookmark would pass the changes that a watch has dropped.
            guard !state.isOver else { return false }
            switch state.pace.tick() {
            case nil: return false
            case .timeout: state.isOver = true
            case .bookmark: state.bookmark = max(offered, state.bookmark ?? Revision.none)
            }
            return true
        }
    }

    /// Adds a bookmark. All changes up to `offered` have been added.
    func bookmark(_ offered: Revision) {
        wake { state in
            if !state.isOver { state.bookmark = max(offered, state.bookmark ?? Revision.none) }
            return !state.isOver
        }
    }

    /// Has sessions return a bookmark as soon as they have all changes up to a revision of the store.
    package static func requestBookmarks(from sessions: [WatchSession], at revision: Revision) {
        sessions.first?.hub.requestBookmarks(for: sessions, at: revision)
    }

    /// Ends the watch after the pending items.
    public func end() {
        hub.remove(self)
        wake { state in
            state.isOver = true
            return true
        }
    }

    /// Ends the watch with an error after the pending items.
    package func fail(_ error: APIError) {
        wake { state in
            state.errors.append(error)
            state.isOver = true
            return true
        }
    }

    private func wake(_ change: (inout State) -> Bool) {
        let waking = state.withLock { change(&$0) ? $0.takeWaking() : nil }
        waking?()
    }

    // MARK: Output to the reader

    /// Sets a function to call, on any thread, when items are available after ``drain()`` returned none. For a reader
    /// that is not a task.
    public func onWake(_ wake: @escaping @Sendable () -> Void) {
        state.withLock { $0.reader = .callback(wake, isAsleep: false) }
    }

    /// Whether existing objects or changes from the log are still to be returned.
    package var isBeginning: Bool {
        state.withLock { state in
            switch state.phase {
            case .initial, .history: true
            case .live, .ended: false
            }
        }
    }

    /// Returns the available items in order. Empty if there are none yet, or if the search takes long; nil after the
    /// end of the watch. Supports one reader.
    public func drain() -> [Item]? {
        guard let detour else { return drainStored() }
        if let items = state.withLock({ $0.takeConverted() }) { return items }
        guard let items = drainStored() else { return nil }
        guard !items.isEmpty else { return [] }
        state.withLock { $0.beginConversion() }
        Task {
            let converted = await detour(items)
            if case .error? = converted.last { end() }
            wake { state in
                (state.isConverting, state.converted) = (false, converted)
                return true
            }
        }
        return []
    }

    private func drainStored() -> [Item]? {
        for _ in 0..<Self.stepsMax {
            if let items = step() { return items.isEmpty ? nil : items }
            let isAsleep = state.withLock { state in
                guard !state.hasSomething else { return false }
                if case .callback(let wake, _) = state.reader {
                    state.reader = .callback(wake, isAsleep: true)
                }
                return true
            }
            if isAsleep { return [] }
        }
        state.withLock { state in
            guard case .callback(let wake, _) = state.reader else { return }
            state.reader = .callback(wake, isAsleep: true)
        }
        Task { wake { _ in true } }
        return []
    }

    /// Waits for items and returns them in order; nil after the end of the watch. Supports one reader.
    public func next() async -> [Item]? {
        while true {
            guard let items = drain() else { return nil }
            if !items.isEmpty { return items }
            await withTaskCancellationHandler {
                await withCheckedContinuation { continuation in
                    let goesOn = state.withLock { state in
                        if state.hasSomething { return true }
                        state.reader = .task(continuation)
                        return false
                    }
                    if goesOn { continuation.resume() }
                }
            } onCancel: {
                end()
            }
        }
    }

    /// Returns items; an empty list after the end of the watch; nil if there are none yet.
    private func step() -> [Item]? {
        switch state.withLock({ $0.phase }) {
        case .initial(let pages, let endsWithBookmark):
            return initial(pages, endsWithBookmark)
        case .history(let history): return self.history(history)
        case .live: return live()
        case .ended: return []
        }
    }

    /// Returns the next page of existing objects.
    private func initial(_ list: ListResult.Pages, _ endsWithBookmark: Bool) -> [Item]? {
        var pages = list
        let found: [EncodedObject]?
        do throws(APIError) { found = try pages.nextObjects() } catch {
            return finish([.error(error)])
        }
        guard let objects = found else {
            state.withLock { ($0.phase, $0.position) = (.live, list.revision) }
            slot?.release()
            return endsWithBookmark ? [.bookmark(list.revision, endsInitialEvents: true)] : nil
        }
        state.withLock { $0.phase = .initial(pages, endsWithBookmark: endsWithBookmark) }
        return objects.isEmpty ? nil : objects.map { .initial($0) }
    }

    private func history(_ known: WatchHistory) -> [Item]? {
        var history = known
        do throws(StoreError) {
            if history.needsReading {
                let position = state.withLock { $0.position }
                let (changes, through) = try self.changes(after: position, through: history.through)
                let oldest = hub.store.compactedRevision
                // The previous value of a change may be compacted, which would change the type of the event.
                if position < oldest { throw .compacted(requested: position, oldest: oldest) }
                history.add(changes, through: through)
            }
            let part = history.nextPart()
            // Nor can the type be known of what cannot be read. The client lists again.
            guard let events = hub.events(part.events) else {
                throw .compacted(requested: state.withLock { $0.position }, oldest: part.through)
            }
            state.withLock { state in
                state.position = part.through
                state.phase = part.through >= history.through ? .live : .history(history)
            }
            let items = events.compactMap(item)
            return items.isEmpty ? nil : items
        } catch {
            guard case .compacted(let asked, let oldest) = error else {
                return finish([.error(APIError(store: error))])
            }
            return finish([
                .error(
                    .tooOldResourceVersion(
                        requested: asked.number, oldest: oldest.number))
            ])
        }
    }

    /// Reads the next changes that the watch may receive, and returns the revision up to which they are complete.
    private func changes(after: Revision, through last: Revision) throws(StoreError) -> ([PastChange], Revision) {
        let range = hub.range(of: type, namespace: namespace)
        guard let query = ChangeIndex.Query(interest, of: type) else {
            let batch = try hub.store.events(
                in: range, after: after, through: last, limit: Self.historyEvents, previousValues: true)
            return (batch.events.map(PastChange.init), batch.through)
        }
        let (found, through) = try hub.changes.find(query, after: after, through: last, hub)
        var changes: [PastChange] = []
        for change in found where range.contains(change.key) {
            let isAlike = change.staysOnNode && selection.isByNodeAlone
            changes.append(try PastChange(of: change.key, at: change.revision, isSelectedAlike: isAlike, in: hub.store))
        }
        return (changes, through)
    }

    private func live() -> [Item]? {
        let (events, bookmark, errors, isOver) = state.withLock { state in
            // The list or the history may already include the first live events.
            let events = state.live.filter { [position = state.position] in $0.revision > position }
            state.live.removeAll(keepingCapacity: true)
            state.liveBytes = 0
            state.charges = (live: [], taken: state.charges.live)
            state.position = max(state.position, events.last?.revision ?? .none, state.bookmark ?? .none)
            defer { (state.bookmark, state.errors) = (nil, []) }
            return (events, state.bookmark.map { _ in state.position }, state.errors, state.isOver)
        }
        var items = events.compactMap(item)
        if let bookmark { items.append(.bookmark(bookmark, endsInitialEvents: false)) }
        items += errors.map { .error($0) }
        if isOver { return finish(items) }
        return items.isEmpty ? nil : items
    }

    private func item(_ event: ObjectEvent) -> Item? {
        if let kind, convert == nil {
            do throws(APIError) {
                let event = try event.shown(as: type, of: kind)
                return event.seen(through: selection).map { .event($0, event) }
            } catch { return .error(error) }
        }
        guard let type = event.seen(through: selection) else { return nil }
        guard let conversion else { return .event(type, event) }
        do throws(APIError) { return .event(type, try conversion.served(event)) } catch {
            return .error(error)
        }
    }

    private func finish(_ items: [Item]) -> [Item] {
        hub.remove(self)
        slot?.release()
        state.withLock { $0.phase = .ended }
        return items
    }
}

extension WatchSession.State {
    /// Returns false if the user holds too much. The watch then drops its pending changes and ends, and the client resumes.
    fileprivate mutating func charge(_ event: ObjectEvent) -> Bool {
        guard let account else { return true }
        if let share = event.charge(to: account, isBehind: !charges.live.isEmpty || !charges.taken.isEmpty) {
            charges.live.append(share)
            return true
        }
        live = []
        charges.live = []
        // It would pass the dropped changes.
        bookmark = nil
        isOver = true
        return false
    }

    fileprivate var hasSomething: Bool {
        if isConverting || !converted.isEmpty { return !isConverting }
        return switch phase {
        case .initial, .history: true
        case .live, .ended: !live.isEmpty || bookmark != nil || !errors.isEmpty || isOver
        }
    }

    /// Returns the converted items; an empty list while the webhook is working, nil if it was not called.
    fileprivate mutating func takeConverted() -> [WatchSession.Item]? {
        defer { converted = [] }
        if isConverting { letReaderSleep() }
        return isConverting || !converted.isEmpty ? converted : nil
    }

    fileprivate mutating func beginConversion() {
        isConverting = true
        letReaderSleep()
    }

    private mutating func letReaderSleep() {
        if case .callback(let wake, _) = reader { reader = .callback(wake, isAsleep: true) }
    }

    /// Returns the function that wakes a waiting reader.
    fileprivate mutating func takeWaking() -> (@Sendable () -> Void)? {
        switch reader {
        case .task(let continuation):
            reader = .none
            return { continuation.resume() }
        case .callback(let wake, isAsleep: true):
            reader = .callback(wake, isAsleep: false)
            return wake
        case .callback, .none: return nil
        }
    }
}

/// Changes from the log that a watch has not returned yet. Their objects are not in memory, but read when they are
/// returned.
struct WatchHistory {
    /// The revision of the last change.
    let through: Revision
    private var events: ArraySlice<PastChange> = []
    /// The revision up to which `events` are complete.
    private var readThrough = Revision.none

    /// The size of the objects at which a part ends. It has all changes of at least one revision.
    private static let partBytes = 256 * 1024

    init(through: Revision) { self.through = through }

    /// Whether the next changes have to be read from the log.
    var needsReading: Bool { events.isEmpty }

    mutating func add(_ changes: [PastChange], through: Revision) {
        events = changes[...]
        readThrough = through
    }

    /// Removes and returns the next changes, and the revision up to which the watch has then returned all.
    mutating func nextPart() -> (events: ArraySlice<PastChange>, through: Revision) {
        var (end, bytes) = (events.startIndex, 0)
        while end < events.endIndex {
            let isOfNext = end > events.startIndex && events[end].revision > events[end - 1].revision
            if isOfNext, bytes >= Self.partBytes { break }
            bytes += events[end].byteCount
            end += 1
        }
        let part = events[..<end]
        events = events[end...]
        return (part, events.isEmpty ? readThrough : part.last?.revision ?? readThrough)
    }
}
