/// The labels and annotations that a strategy reads.
public struct LabelKeys: Equatable, Sendable {
    public var ofNodes: [String]
    /// Their pods are counted in the pod's namespace.
    public var ofPods: [String]
    /// Their pods are counted in all namespaces.
    public var ofPodsInCluster: [String] = []
    public var annotationsOfNodes: [String] = []
    public var annotationsOfPods: [String] = []

    public static let listCount: Int = 5

    public init(ofNodes: [String] = [], ofPods: [String] = []) {
        self.ofNodes = ofNodes
        self.ofPods = ofPods
    }

    /// - Parameter list: Returns the element of ``lists`` with this index.
    public init(list: (Int) -> [String]) {
        self.init(ofNodes: list(0), ofPods: list(1))
        ofPodsInCluster = list(2)
        annotationsOfNodes = list(3)
        annotationsOfPods = list(4)
    }

    /// In the order of `martlet_label_keys`.
    public var lists: [[String]] { [ofNodes, ofPods, ofPodsInCluster, annotationsOfNodes, annotationsOfPods] }
}
