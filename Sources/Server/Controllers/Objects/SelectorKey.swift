import APIClient
import Kubernetes
import Wire

/// An index key that finds the objects of a selector without a full scan. The key is
/// one `key=value` that the selector requires. Selectors without such a pair have the key `*`.
struct SelectorKey: Hashable, Sendable {
    /// `namespace/key=value`
    let text: String

    /// The key of a selector: the pair that the fewest objects have now. Any of them finds all that it selects.
    init(_ namespace: String, selector: [String: String], in index: ObjectIndex, of objects: Informer) {
        let pairs = selector.map { "\(namespace)/\($0.key)=\($0.value)" }.sorted()
        text = objects.rarest(index, among: pairs) ?? namespace + "/*"
    }

    /// The texts of the keys of all selectors that may select an object, in the order of its labels.
    static func texts(of object: Message) -> [String] {
        let metadata = object.objectMeta
        let namespace = metadata.namespace
        var texts: [String] = [namespace + "/*"]
        guard case .map(let labels)? = metadata.tree["labels"] else { return texts }
        texts.reserveCapacity(1 + labels.entries.count)
        // Appending to a string costs several times as much.
        var bytes: [UInt8] = []
        bytes.reserveCapacity(256)
        bytes += namespace.utf8
        bytes.append(UInt8(ascii: "/"))
        let prefixCount: Int = bytes.count
        for label in labels.entries {
            guard case .string(let value) = label.value else { continue }
            bytes.removeLast(bytes.count - prefixCount)
            bytes += label.key.utf8
            bytes.append(UInt8(ascii: "="))
            bytes += value.utf8
            texts.append(String(decoding: bytes, as: UTF8.self))
        }
        return texts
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
    static let label = ObjectIndex("label", reading: .labels) { SelectorKey.texts(of: $0) }

    /// Objects without a controller, by each of their labels.
    static let uncontrolledLabel = ObjectIndex(
        "uncontrolled-label", reading: .labels,
        only: ObjectFilter("uncontrolled", reading: .ownerReferences) { $0.objectMeta.controllerReference == nil }
    ) { SelectorKey.texts(of: $0) }
}
