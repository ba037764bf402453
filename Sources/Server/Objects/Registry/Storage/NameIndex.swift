import APIErrors
import Kubernetes
import StoreCore
import Synchronization
import Wire

/// The names of the objects of a built-in kind by the texts of some fields, such as pods by their node. It has a change
/// before the write is acknowledged. Objects whose fields are empty are not in it.
final class NameIndex: Sendable {
    struct Name: Hashable {
        let namespace: String
        let name: String
    }

    private struct State {
        var names: [[String]: Set<Name>] = [:]
        /// Objects whose fields could not be read at the start.
        var unreadable: Set<Name> = []
    }

    let type: MessageType
    private let paths: [FieldPath]
    private let state: Mutex<State> = Mutex(State())

    init(_ type: MessageType, by fields: String...) {
        self.type = type
        paths = fields.map { field in
            guard let path = FieldPath(field, in: type) else { preconditionFailure("\(type.name) has no \(field)") }
            return path
        }
    }

    /// Loads the existing objects and observes changes.
    func follow(_ registry: Registry) throws(APIError) {
        registry.hub.observe([type]) { [weak self] event in self?.apply(event) }
        do throws(StoreError) {
            // Does not use a list, which would decode each object.
            try registry.storage.page(of: registry.hub.range(of: type, namespace: nil)) { key, bytes, _ in
                let texts: [String]? = texts(in: bytes)
                guard texts != [] else { return true }
                let stored: KeyLayout.ObjectName = registry.layout.objectName(of: key.array)
                let name: Name = Name(namespace: stored.namespace ?? "", name: stored.name)
                state.withLock { state in
                    guard let texts else { return state.unreadable.formUnion([name]) }
                    state.names[texts, default: []].insert(name)
                }
                return true
            }
        } catch { throw APIError(store: error) }
    }

    func names(_ texts: String...) -> Set<Name> { state.withLock { $0.names[texts] ?? [] } }

    /// As ``names(_:)``, and the objects that may have the text because they cannot be read.
    func candidates(_ text: String) -> Set<Name> { state.withLock { $0.unreadable.union($0.names[[text]] ?? []) } }

    private func apply(_ event: ObjectEvent) {
        let before: [String] = event.previous?.withRawSpan(texts) ?? []
        let after: [String] = event.object?.withRawSpan(texts) ?? []
        guard before != after else { return }
        let name: Name = Name(namespace: event.namespace, name: event.name)
        state.withLock { state in
            state.unreadable.remove(name)
            state.names[before]?.remove(name)
            if state.names[before]?.isEmpty == true { state.names[before] = nil }
            if !after.isEmpty { state.names[after, default: []].insert(name) }
        }
    }

    /// Empty if all texts are; nil if the bytes cannot be read.
    private func texts(in bytes: RawSpan) -> [String]? {
        guard ReadProblem(markedIn: bytes) == nil else { return nil }
        var texts: [String] = []
        for path in paths {
            guard let text = path.text(in: bytes) else { return nil }
            texts.append(text)
        }
        return texts.allSatisfy(\.isEmpty) ? [] : texts
    }
}
