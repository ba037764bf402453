/// NodeUnschedulable: a cordoned node takes only pods that tolerate its taint.
extension NodeDemand {
    func toleratesUnschedulable(_ node: NodeDescription) -> Bool {
        !node.isUnschedulable || tolerates(.unschedulable)
    }
}
