import Kubernetes
import Wire

/// The objects that an atomic batch has created or applied. An owner reference without a uid can name one of them.
struct BatchOwners: Sendable {
    private struct Name: Hashable {
        let group: String
        let kind: String
        let namespace: String
        let name: String
    }

    private var uids: [Name: String] = [:]

    mutating func add(_ header: ObjectHeader, of type: MessageType) {
        uids[Name(group: type.group, kind: type.kind, namespace: header.namespace, name: header.name)] = header.uid
    }

    /// Leaves a reference to another object as it is, for validation to reject.
    func complete(_ object: inout Message, in namespace: String?) {
        var references: [MetaV1.OwnerReference] = object.metadata.ownerReferences
        var isChanged: Bool = false
        for (place, reference) in references.enumerated() where reference.uid.isEmpty {
            guard let uid = uid(reference.apiVersion, reference.kind, reference.name, in: namespace) else { continue }
            references[place].uid = uid
            isChanged = true
        }
        if isChanged { object.metadata.ownerReferences = references }
    }

    /// The same for an applied configuration, whose references are merged by their uids. Returns nil if nothing changes.
    func completed(_ configuration: ValueMap, in namespace: String?) -> ValueMap? {
        guard case .map(var metadata)? = configuration["metadata"], case .list(let given)? = metadata["ownerReferences"]
        else { return nil }
        let references: [Value] = given.map { value in
            guard case .map(var reference) = value else { return value }
            let texts: [String] = ["uid", "apiVersion", "kind", "name"].map { reference[$0]?.asString ?? "" }
            guard texts[0].isEmpty, let uid = uid(texts[1], texts[2], texts[3], in: namespace) else { return value }
            reference["uid"] = .string(uid)
            return .map(reference)
        }
        guard references != given else { return nil }
        metadata["ownerReferences"] = .list(references)
        var completed: ValueMap = configuration
        completed["metadata"] = .map(metadata)
        return completed
    }

    /// An owner is in the namespace of its dependent, or in none.
    private func uid(_ apiVersion: String, _ kind: String, _ name: String, in namespace: String?) -> String? {
        let group: String = apiVersion.contains("/") ? String(apiVersion.prefix { $0 != "/" }) : ""
        return uids[Name(group: group, kind: kind, namespace: namespace ?? "", name: name)]
            ?? uids[Name(group: group, kind: kind, namespace: "", name: name)]
    }
}

extension ObjectStorage {
    /// Nil outside of an atomic batch.
    var owners: BatchOwners? { if case .batch(let batch) = self { batch.owners } else { nil } }
}
