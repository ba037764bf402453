import Kubernetes
public import Wire

/// An index over objects. Each object is found by each of its index values.
public struct ObjectIndex: Hashable, Sendable {
    public let name: String
    public let values: @Sendable (Message) -> [String]
    let inputs: ObjectFields?
    let filter: ObjectFilter?

    /// - Parameters:
    ///   - inputs: All fields that `values` reads, except name and namespace. A change of others then needs no call. If
    ///     nil, every change has one.
    ///   - filter: Objects that do not pass it have no values.
    public init(
        _ name: String, reading inputs: ObjectFields? = nil, only filter: ObjectFilter? = nil,
        values: @escaping @Sendable (Message) -> [String]
    ) {
        self.name = name
        self.inputs = inputs
        self.filter = filter
        self.values = values
    }

    public static func == (a: Self, b: Self) -> Bool { a.name == b.name }
    public func hash(into hasher: inout Hasher) { hasher.combine(name) }

    public static let namespace = ObjectIndex("namespace", reading: ObjectFields()) { [$0.objectMeta.namespace] }

    /// Objects by the uid of their controller.
    public static let controller = ObjectIndex("controller", reading: .ownerReferences) { object in
        object.objectMeta.controllerReference.map { [$0.uid] } ?? []
    }

    /// Objects of a namespace without a controller.
    public static let uncontrolled = ObjectIndex("uncontrolled", reading: .ownerReferences) { object in
        let metadata = object.objectMeta
        return metadata.controllerReference == nil ? [metadata.namespace] : []
    }

    /// Pods by the node they are bound to.
    public static let node = ObjectIndex("node", reading: ObjectFields("spec.nodeName", of: CoreV1.Pod.messageType)) {
        object in
        let node = CoreV1.Pod(object)?.spec.nodeName ?? ""
        return node.isEmpty ? [] : [node]
    }
}
