import API
import APIErrors
import GRPC
import Registry
import StoreCore
import Wire

extension BulkService {
    /// Sends the selected objects and then their changes, or the changes since the client's last position.
    func follow(_ call: GRPCCall, _ account: CallAccount) async throws(GRPCStatus) {
        let request = try Self.selectionRequest(try await account.onlyMessage(of: call).bytes)
        let resources = try SelectedResource.all(of: request)
        let position = try FollowPosition(request.resourceVersion, count: resources.count)
        // Held until the existing objects are sent.
        var reservation: UserPool.Share? = try await account.waitToRead()
        // Keeps one signal while the client is slow. Its changes wait in the watches, whose number is limited.
        let (signals, signal) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        var watches: [Watch] = []
        defer { for watch in watches { watch.session.end() } }
        for (resource, revision) in zip(resources, position.revisions) {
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
        for await _ in signals {
            // A token can expire.
            _ = try await authenticate(call)
            try await forward(watches, &following, to: call, account, isFirst: reservation != nil)
            reservation = nil
        }
        throw GRPCStatus(.unavailable, "the server is stopping: resume from the last resource_version")
    }

    private struct Watch {
        let selection: Int
        let session: WatchSession
        /// Counts the watch as open.
        let response: ObjectResponse
    }

    /// Sends everything that the watches have.
    ///
    /// - Parameter isFirst: Whether they have the existing objects, which are read with seats.
    private func forward(
        _ watches: [Watch], _ following: inout Following, to call: GRPCCall, _ account: CallAccount, isFirst: Bool
    ) async throws(GRPCStatus) {
        for (index, watch) in watches.enumerated() {
            let seated: ObjectResponse? = isFirst ? watch.response : nil
            seated?.resume()
            defer { seated?.pause() }
            while true {
                guard let items = watch.session.drain() else {
                    if let message = following.take() { try await account.send(message, to: call, holding: seated) }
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
        if let message = following.take() { try await account.send(message, to: call) }
    }
}

/// The changes that are collected for a client, and its position after them.
struct Following {
    private var position: FollowPosition
    private var changes: ObjectWriter
    /// Whether the client knows that the first objects are complete.
    private var isListComplete: Bool
    /// Whether the position has advanced since the last message.
    private var hasAdvanced = false

    init(_ position: FollowPosition, _ changes: ObjectWriter) {
        (self.position, self.changes) = (position, changes)
        isListComplete = !position.revisions.contains("")
    }

    /// Adds an item of the watch with this index.
    ///
    /// - Returns: A message to send, if enough is collected.
    /// - Throws: OUT_OF_RANGE if the client's position is compacted.
    mutating func add(_ item: WatchSession.Item, of selection: Int, at index: Int) throws(GRPCStatus) -> [UInt8]? {
        let before = position
        var full: FieldWriter?
        switch item {
        case .initial(let object): full = try add(object, of: selection, .added)
        case .event(let type, let event):
            full = try add(event.shown(as: type), of: selection, ChangeKind(type))
            position.revisions[index] = "\(event.revision)"
        case .bookmark(let revision, _): position.revisions[index] = "\(revision)"
        case .error(let error): throw GRPCStatus(error)
        }
        hasAdvanced = hasAdvanced || position != before
        if let full { return message(full, before) }
        return changes.isFull ? take() : nil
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

    /// Returns what is collected; nil if there is nothing new.
    mutating func take() -> [UInt8]? {
        guard !changes.isEmpty || hasAdvanced else { return nil }
        hasAdvanced = false
        return message(changes.take(), position)
    }

    private mutating func message(_ changes: FieldWriter, _ position: FollowPosition) -> [UInt8] {
        var writer = changes
        writer.add(2, position.text)
        if !isListComplete, !position.revisions.contains("") {
            isListComplete = true
            writer.add(3, true)
        }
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
