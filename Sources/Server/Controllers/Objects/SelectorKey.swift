import APIClient
import Kubernetes
import Wire

/// An index key that finds the selectors of an object, and the objects of a selector, without a full scan. The key is
/// one `key=value` that the selector requires. Selectors without such a pair have the key `*`.
struct SelectorKey: Hashable, Sendable {
    /// `namespace/key=value`
    let text: String

    private init(_ namespace: String, _ pair: String) { text = "\(namespace)/\(pair)" }

    /// The key of a selector: the first of its pairs.
    init(_ namespace: String, selector: [String: String]) {
        let first = selector.min { $0.key < $1.key }
        self.init(namespace, first.map { "\($0.key)=\($0.value)" } ?? "*")
    }

    /// The keys of all selectors that may select an object.
    static func all(of object: Message) -> [SelectorKey] {
        let metadata = object.objectMeta
        let namespace = metadata.namespace
        return metadata.labels.map { SelectorKey(namespace, "\($0.key)=\($0.value)") } + [SelectorKey(namespace, "*")]
    }
}

extension ObjectIndex {
    /// Services, disruption budgets and objects of a ``SelectingKind``, by their selector.
    static let selector = ObjectIndex("selector") { object in
        guard let selector = object.demandedLabels else { return [] }
        return [SelectorKey(object.objectMeta.namespace, selector: selector).text]
    }

    /// Objects by each of their labels.
    static let label = ObjectIndex("label", reading: .labels) { object in SelectorKey.all(of: object).map(\.text) }

    /// Objects without a controller, by each of their labels.
    static let uncontrolledLabel = ObjectIndex("uncontrolled-label", reading: .labels.union(.ownerReferences)) {
        object in
        let isControlled = object.objectMeta.controllerReference != nil
        return isControlled ? [] : SelectorKey.all(of: object).map(\.text)
    }
}

extension Message {
    private static let selectingKinds: [any SelectingKind.Type] = [
        AppsV1.ReplicaSet.self, BatchV1.Job.self, AppsV1.Deployment.self, AppsV1.StatefulSet.self,
        AppsV1.DaemonSet.self, CoreV1.ReplicationController.self,
    ]

    /// Labels that every selected object has; nil if the selector selects nothing.
    fileprivate var demandedLabels: [String: String]? {
        if let service = CoreV1.Service(self) {
            return service.selectsPods ? service.spec.selector : nil
        }
        if let budget = PolicyV1.PodDisruptionBudget(self) { return budget.spec.selector?.matchLabels }
        for kind in Self.selectingKinds {
            if let owner = kind.init(self) { return owner.objectSelector?.matchLabels }
        }
        return nil
    }
}

extension Informer {
    /// Objects that may select `object`. Requires the index ``APIClient/ObjectIndex/selector``.
    func candidates<Kind: MessageView>(_ kind: Kind.Type, selecting object: Message) -> [Kind] {
        // Many clusters have no disruption budget, for example, and this is asked for each change of a pod.
        guard hasValues(.selector) else { return [] }
        return SelectorKey.all(of: object).flatMap { views(kind, .selector, $0.text) }
    }
}
