import APIErrors
import Authorization
import StoreCore
import Wire

// Lists and watches of kinds with a conversion webhook.

extension Registry {
    /// Converts objects to a version, in the same order. Each webhook call contains all objects of one stored version.
    func converted(
        _ objects: [EncodedObject], to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> [EncodedObject] {
        var converted: [EncodedObject] = []
        var waiting: [MessageType: [(index: Int, tree: Message)]] = [:]
        for (index, object) in objects.enumerated() {
            let tree = try kind.read(object.bytes)
            converted.append(EncodedObject(tree, revision: object.revision))
            if tree.type !== type { waiting[tree.type, default: []].append((index, tree)) }
        }
        for old in waiting.values {
            let new = try await converter.convert(old.map { $0.tree }, to: type, of: kind)
            for ((index, _), tree) in zip(old, new) {
                converted[index] = EncodedObject(tree, revision: objects[index].revision)
            }
        }
        return converted
    }

    /// Converts the objects of a list in advance, since encoding the response is synchronous.
    func converted(
        _ list: ListResult, to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> ListResult {
        var list = list
        var pages = list.candidates
        var (waiting, waitingBytes, isComplete) = ([EncodedObject](), 0, false)
        while !isComplete {
            if let objects = try pages.nextObjects() {
                for object in objects where unsafe !kind.isStored(object.bytes.span.bytes, as: type) {
                    waiting.append(object)
                    waitingBytes += object.bytes.count
                }
            } else {
                isComplete = true
            }
            guard isComplete || waitingBytes >= Self.convertedBytesMax || waiting.count >= Self.convertedMax
            else { continue }
            for object in try await converted(waiting, to: type, of: kind) {
                list.converted[object.revision] = object.bytes
            }
            (waiting, waitingBytes) = ([], 0)
        }
        return list
    }

    /// The objects that one call of a webhook gets, unless they are larger than ``convertedBytesMax``.
    private static let convertedMax = 256
    /// The size of the objects that one call of a webhook gets. One page more may be among them.
    private static let convertedBytesMax = 1024 * 1024

    /// Converts the objects in a watch's items to a version, and leaves out those that are not selected in that version.
    /// If a conversion fails, the watch ends with an error.
    func converted(
        _ items: [WatchSession.Item], to type: MessageType, of kind: CustomKind, _ selection: Selection
    ) async -> [WatchSession.Item] {
        var converted: [WatchSession.Item] = []
        do throws(APIError) {
            for item in items {
                switch item {
                case .initial(let object):
                    let new = try await self.converted([object], to: type, of: kind)
                    converted += new.filter { unsafe selection.matches($0.bytes.span.bytes, type: type) }
                        .map { .initial($0) }
                case .event(_, let event) where selection.needsTree:
                    let seen = try await self.converted(event, to: type, of: kind)
                    if let change = seen.seen(through: selection) { converted.append(.event(change, seen)) }
                case .event(let change, let event):
                    let new = try await self.converted([event.shown(as: change)], to: type, of: kind)
                    converted += new.map { object in
                        .event(
                            change,
                            ObjectEvent(
                                type: type, subject: event.subject, revision: event.revision,
                                namespace: event.namespace, object: change == .deleted ? nil : object.bytes,
                                previous: change == .deleted ? object.bytes : nil))
                    }
                case .bookmark, .error: converted.append(item)
                }
            }
        } catch { converted.append(.error(error)) }
        return converted
    }

    /// Converts both states of an object, since either may be selected.
    private func converted(
        _ event: ObjectEvent, to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> ObjectEvent {
        func convert(_ bytes: [UInt8]?) async throws(APIError) -> [UInt8]? {
            guard let bytes else { return nil }
            let object = EncodedObject(type: event.type, bytes: bytes, revision: event.revision)
            return try await converted([object], to: type, of: kind).first?.bytes
        }
        return ObjectEvent(
            type: type, subject: event.subject, revision: event.revision, namespace: event.namespace,
            object: try await convert(event.object), previous: try await convert(event.previous))
    }
}

extension Registry {
    /// Whether an operation may wait for a conversion webhook, or ask an authorization webhook about further rights of
    /// the caller.
    package func mayWait(_ operation: Operation) -> Bool {
        let isConverted: Bool = operation.definition?.custom?.webhook != nil
        switch operation.verb {
        case .watch: return false
        case .get, .list: return isConverted
        case .create, .update, .patch, .delete, .deletecollection: return isConverted || authorizer.mayWait
        }
    }
}
