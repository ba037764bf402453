import APIClient
import Kubernetes
import Wire

/// An index key that finds the objects of a selector without a full scan. The key is
/// one `key=value` that the selector requires. Selectors without such a pair have the key `*`.
struct SelectorKey: Hashable, Sendable {
    /// `namespace/key=value`
    let text: String

    private init(_ namespace: String, _ pair: String) { text = "\(namespace)/\(pair)" }

    /// The key of a selector: the pair that the fewest objects have now. Any of them finds all that it selects.
    init(_ namespace: String, selector: [String: String], in index: ObjectIndex, of objects: Informer) {
        let pairs = selector.map { SelectorKey(namespace, "\($0.key)=\($0.value)").text }.sorted()
        text = objects.rarest(index, among: pairs) ?? SelectorKey(namespace, "*").text
    }

    /// The keys of all selectors that may select an object.
    static func all(of object: Message) -> [SelectorKey] {
        let metadata = object.objectMeta
        let namespace = metadata.namespace
        return metadata.labels.map { SelectorKey(namespace, "\($0.key)=\($0.value)") } + [SelectorKey(namespace, "*")]
    }
}

extension Informer {
    /// The pods that a selector selects. Changes of other pods wake no reader.
    func pods(_ key: SelectorKey, where selects: @escaping @Sendable ([String: String]) -> Bool) -> [PodDigest] {
        var isSelected: LabelTest = LabelTest(selects)
        var pods: [PodDigest] = digests(PodDigest.self, .label, key.text) { selects($0.objectMeta.labels) }
        pods.removeAll { !isSelected($0) }
        return pods
    }
}

extension ObjectIndex {
    /// Objects by each of their labels.
    static let label = ObjectIndex("label", reading: .labels) { object in SelectorKey.all(of: object).map(\.text) }

    /// Objects without a controller, by each of their labels.
    static let uncontrolledLabel = ObjectIndex("uncontrolled-label", reading: .labels.union(.ownerReferences)) {
        object in
        let isControlled = object.objectMeta.controllerReference != nil
        return isControlled ? [] : SelectorKey.all(of: object).map(\.text)
    }
}
