import APIClient
import Kubernetes
import Wire

/// A watch of a ``FakeAPI``. Events are queued until they are read.
final class FakeWatch: WatchStream {
    let address: ResourceAddress
    private let selection: Selection
    private let feed: AsyncStream<WatchEvent>.Continuation
    private let events: AsyncStream<WatchEvent>

    init(_ address: ResourceAddress, _ selection: Selection) {
        self.address = address
        self.selection = selection
        (events, feed) = AsyncStream.makeStream()
    }

    /// Sends an event if the watch selects the object. An object that no longer matches is reported as deleted.
    func send(_ event: WatchEvent) {
        switch event {
        case .added(let object), .modified(let object):
            guard let tree = try? object.tree(), address.covers(tree) else { return }
            feed.yield(selection.matches(tree) ? event : .deleted(object))
        case .deleted(let object):
            guard let tree = try? object.tree(), address.covers(tree) else { return }
            feed.yield(event)
        case .bookmark, .error: feed.yield(event)
        }
    }

    func next() async -> WatchEvent? {
        for await event in events { return event }
        return nil
    }

    func cancel() { feed.finish() }
}

extension ResourceAddress {
    /// Whether the selection includes `object`.
    func covers(_ object: Message) -> Bool {
        object.type === type && (namespace == nil || namespace == object.objectMeta.namespace)
    }
}

extension Selection {
    /// Supports `key=value` and `key!=value` for a few fields.
    func matches(_ object: Message) -> Bool {
        matchesLabels(of: object)
            && matches(fields) { field in
                switch field {
                case "metadata.name": object.objectMeta.name
                case "metadata.namespace": object.objectMeta.namespace
                case "spec.nodeName": CoreV1.Pod(object)?.spec.nodeName ?? ""
                case "type": CoreV1.Secret(object)?.type ?? ""
                default: preconditionFailure("the fake API selects by no field \(field)")
                }
            }
    }

    private func matchesLabels(of object: Message) -> Bool {
        guard let selector = try? LabelSelector(parsing: labels) else {
            preconditionFailure("\(labels) is no selector of labels")
        }
        return selector.matches(object.objectMeta.labels)
    }

    private func matches(_ selector: String, _ value: (String) -> String) -> Bool {
        selector.split(separator: ",").allSatisfy { term in
            let parts = term.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            precondition(parts.count == 2, "the fake API reads no selector \(term)")
            let isNegated = parts[0].hasSuffix("!")
            let actual = value(String(isNegated ? parts[0].dropLast() : parts[0]))
            return (actual == parts[1]) != isNegated
        }
    }
}
