/// NodeName: a pod that names its node runs on no other.
extension NodeDemand {
    func isNamed(_ node: NodeDescription) -> Bool { nodeName.map { $0 == node.name } ?? true }
}
