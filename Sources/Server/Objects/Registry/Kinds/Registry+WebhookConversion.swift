import APIErrors
import Authorization
import StoreCore
import Wire

// Lists and watches of kinds with a conversion webhook.

extension Registry {
    /// The objects that one call of a webhook gets, unless they are larger than ``convertedBytesMax``.
    private static let convertedMax = 256
    /// The size of the objects that one call of a webhook gets. One object more may be among them.
    private static let convertedBytesMax = 1024 * 1024

    /// Converts the objects of a list in advance, since encoding the response is synchronous.
    func converted(
        _ list: ListResult, to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> ListResult {
        var list = list
        var pages = list.candidates
        var waiting: [ConvertedObjects.Stored] = []
        var waitingBytes = 0
        var isComplete = false
        while !isComplete {
            isComplete = try !pages.next { bytes, _ in
                guard !kind.isStored(bytes, as: type) else { return }
                waiting.append((ConvertedObjects.Key(bytes, as: type, of: kind), bytes.array))
                waitingBytes += bytes.byteCount
            }
            guard isComplete || waitingBytes >= Self.convertedBytesMax || waiting.count >= Self.convertedMax
            else { continue }
            let results = try await kind.conversions.results(
                for: waiting, now: environment.now(), conversion(to: type, of: kind))
            list.converted.merge(results) { $1 }
            waiting = []
            waitingBytes = 0
        }
        return list
    }

    /// Converts the objects in a watch's items to a version, and leaves out those that are not selected in that version.
    /// If a conversion fails, the watch ends with an error.
    func converted(
        _ items: [WatchSession.Item], to type: MessageType, of kind: CustomKind, _ selection: Selection
    ) async -> [WatchSession.Item] {
        var stored: [ConvertedObjects.Stored] = []
        func request(_ bytes: [UInt8]?) -> ConvertedObjects.Key? {
            guard let bytes, !bytes.withRawSpan({ kind.isStored($0, as: type) }) else { return nil }
            let key = bytes.withRawSpan { ConvertedObjects.Key($0, as: type, of: kind) }
            stored.append((key, bytes))
            return key
        }
        let versions = items.map { $0.versions(needsBoth: selection.needsTree) }
        let keys = versions.map { (object: request($0.object), previous: request($0.previous)) }
        let results: ConvertedObjects.Results
        do throws(APIError) {
            results = try await kind.conversions.sharedResults(
                for: stored, now: environment.now(), conversion(to: type, of: kind))
        } catch { return [.error(error)] }
        return items.indices.compactMap { index -> WatchSession.Item? in
            let object = keys[index].object.map { results[$0] } ?? versions[index].object
            let previous = keys[index].previous.map { results[$0] } ?? versions[index].previous
            switch items[index] {
            case .initial(let old):
                guard let object, object.withRawSpan({ selection.matches($0, type: type) }) else { return nil }
                return .initial(EncodedObject(type: type, bytes: object, revision: old.revision))
            case .event(let change, let old):
                let event = ObjectEvent(
                    type: type, subject: old.subject, revision: old.revision, namespace: old.namespace,
                    object: object, previous: previous)
                return (selection.needsTree ? event.seen(through: selection) : change).map { .event($0, event) }
            case .bookmark, .error: return items[index]
            }
        }
    }

    /// Returns a function that converts objects to a version. Each webhook call has objects of one stored version.
    private func conversion(to type: MessageType, of kind: CustomKind) -> ConvertedObjects.Convert {
        { [self] (stored) async throws(APIError) in
            var results: ConvertedObjects.Results = [:]
            var rest = stored[...]
            while !rest.isEmpty {
                var waiting: [MessageType: [(key: ConvertedObjects.Key, tree: Message)]] = [:]
                var count = 0
                var bytes = 0
                while count < Self.convertedMax, bytes < Self.convertedBytesMax, let object = rest.popFirst() {
                    let tree = try kind.read(object.bytes)
                    waiting[tree.type, default: []].append((object.key, tree))
                    count += 1
                    bytes += object.bytes.count
                }
                for (storedType, old) in waiting {
                    var trees = old.map { $0.tree }
                    if storedType !== type { trees = try await converter.convert(trees, to: type, of: kind) }
                    for (object, tree) in zip(old, trees) {
                        results[object.key] = EncodedObject(tree, revision: .none).bytes
                    }
                }
            }
            return results
        }
    }
}

extension WatchSession.Item {
    /// Returns the stored bytes that the item needs.
    ///
    /// - Parameter needsBoth: Whether the type of a change depends on both converted states of the object.
    fileprivate func versions(needsBoth: Bool) -> (object: [UInt8]?, previous: [UInt8]?) {
        switch self {
        case .initial(let object): (object.bytes, nil)
        case .event(_, let event) where needsBoth: (event.object, event.previous)
        case .event(.deleted, let event): (nil, event.previous)
        case .event(_, let event): (event.object, nil)
        case .bookmark, .error: (nil, nil)
        }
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
