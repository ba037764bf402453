import API
import APIErrors
import GRPC
import Registry
import StoreCore
import Wire

extension BulkService {
    /// Sends the selected objects and then their changes, or the changes since the client's last position.
    func follow(_ call: GRPCCall, _ account: CallAccount) async throws(GRPCStatus) {
        // On the global executor, each message would wait behind the controllers.
        try await account.onThreads { () async throws(GRPCStatus) in try await followHere(call, account) }
    }

    private func followHere(_ call: GRPCCall, _ account: CallAccount) async throws(GRPCStatus) {
        let request = try Self.selectionRequest(try await account.onlyMessage(of: call).bytes)
        let resources = try SelectedResource.all(of: request)
        let position = try FollowPosition<Following.Change>(request.resourceVersion, count: resources.count)
        // Held until the existing objects are sent.
        var reservation: UserPool.Share? = try await account.waitToRead()
        // Keeps one signal while the client is slow. Its changes wait in the watches, whose number is limited.
        let (signals, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        var watches: [Watch] = []
        defer { for watch in watches { watch.session.end() } }
        for (resource, revision) in zip(resources, position.starts) {
            let response = await server.respond(to: resource.watching(after: revision, from: account.sender))
            guard case .watch(let session) = try response.outcome() else { throw .unexpected }
            // A watch keeps its seats until it is read, and the next one waits for seats.
            response.pause()
            session.onWake { signal.yield() }
            watches.append(Watch(selection: resource.selection, session: session, response: response))
        }
        try await call.sendMetadata()
        signal.yield()
        var following = Following(position, ObjectWriter(request.view, request.encoding))
        var requested: Revision = .none
        for await _ in signals {
            // A token can expire.
            _ = try await authenticate(call)
            var hasSent: Bool = true
            while hasSent {
                try await read(watches, &following, to: call, account, isFirst: reservation != nil)
                reservation = nil
                hasSent = following.position.merge()
                // A quiet watch has to confirm that it has no earlier change.
                if let awaited = following.position.awaited, awaited > requested {
                    requested = awaited
                    WatchSession.requestBookmarks(from: watches.map(\.session), at: awaited)
                }
                while let message = try following.nextMessage() { try await account.send(message, to: call) }
            }
        }
        throw GRPCStatus(.unavailable, "the server is stopping: resume from the last resource_version")
    }

    private struct Watch {
        let selection: Int
        let session: WatchSession
        /// Counts the watch as open.
        let response: ObjectResponse
    }

    /// Sends the existing objects that the watches have, and takes the next changes of those that are behind.
    ///
    /// - Parameter isFirst: Whether they have the existing objects, which are read with seats.
    private func read(
        _ watches: [Watch], _ following: inout Following, to call: GRPCCall, _ account: CallAccount, isFirst: Bool
    ) async throws(GRPCStatus) {
        for (index, watch) in watches.enumerated() {
            let seated: ObjectResponse? = isFirst ? watch.response : nil
            seated?.resume()
            defer { seated?.pause() }
            while following.position.needsChanges(of: index) {
                guard let items = watch.session.drain() else {
                    throw GRPCStatus(
                        .unavailable,
                        "the watch of selection \(watch.selection) has ended: resume from resource_version")
                }
                guard !items.isEmpty else { break }
                for item in items {
                    if let message = try following.add(item, of: watch.selection, at: index) {
                        try await account.send(message, to: call, holding: seated)
                    }
                }
            }
        }
    }
}

/// The changes that are collected for a client, and its position after them.
struct Following {
    typealias Change = (object: EncodedObject, kind: ChangeKind, selection: Int)

    var position: FollowPosition<Change>
    private var changes: ObjectWriter
    /// The position in the last message; nil until the client knows that the first objects are complete.
    private var sent: Revision?

    init(_ position: FollowPosition<Change>, _ changes: ObjectWriter) {
        self.position = position
        self.changes = changes
        sent = position.revision
    }

    /// Adds an item of the watch with this index.
    ///
    /// - Returns: A message with existing objects, if enough are collected.
    /// - Throws: OUT_OF_RANGE if the client's position is compacted.
    mutating func add(_ item: WatchSession.Item, of selection: Int, at index: Int) throws(GRPCStatus) -> [UInt8]? {
        switch item {
        case .initial(let object):
            if let full = try add(object, of: selection, .added) { return message(full, at: sent) }
            return changes.isFull ? message(changes.take(), at: sent) : nil
        case .event(let type, let event):
            position.add((event.shown(as: type), ChangeKind(type), selection), at: event.revision, of: index)
        case .bookmark(let revision, _): position.advance(index, to: revision)
        case .error(let error): throw GRPCStatus(error)
        }
        return nil
    }

    /// Returns the next merged changes, or a new position; nil if there is nothing new.
    mutating func nextMessage() throws(GRPCStatus) -> [UInt8]? {
        while !changes.isFull, let (object, kind, selection) = position.nextChange {
            let before: Revision? = position.revision
            position.removeNextChange()
            if let full = try add(object, of: selection, kind) { return message(full, at: before) }
        }
        guard !changes.isEmpty || position.revision != sent else { return nil }
        return message(changes.take(), at: position.revision)
    }

    private mutating func add(_ object: EncodedObject, of selection: Int, _ kind: ChangeKind) throws(GRPCStatus)
        -> FieldWriter?
    {
        var element = ByteWriter(capacity: 2 * object.bytes.count + 512)
        do throws(APIError) {
            return try object.bytes.withRawSpan { (bytes) throws(APIError) in
                try changes.add(
                    bytes, of: object.type, at: object.revision, selection: selection, kind, using: &element)
            }
        } catch { throw GRPCStatus(error) }
    }

    private mutating func message(_ changes: FieldWriter, at revision: Revision?) -> [UInt8] {
        var writer = changes
        guard let revision else { return writer.bytes }
        writer.add(2, revision.description)
        if sent == nil { writer.add(3, true) }
        sent = revision
        return writer.bytes
    }
}

extension ChangeKind {
    fileprivate init(_ type: EventType) {
        self =
            switch type {
            case .added: .added
            case .deleted: .deleted
            default: .modified
            }
    }
}
