public import Kubernetes

/// The relations between nodes and stored objects that the node authorizer needs.
public protocol NodeRelations: Sendable {
    /// Whether a pod of the namespace that is bound to the node has the need.
    func isNeeded(_ need: PodNeed, in namespace: String, on node: String) -> Bool
    /// The claims that the pods on a node need, in all namespaces.
    func claims(on node: String) -> [(namespace: String, name: String)]
    func isPod(_ name: String, in namespace: String, on node: String) -> Bool
    /// The volumes whose `claimRef` names a claim.
    func volumes(ofClaim name: String, in namespace: String) -> [CoreV1.PersistentVolume]
    func volume(_ name: String) -> CoreV1.PersistentVolume?
    /// The node of a volume attachment.
    func node(ofAttachment name: String) -> String?
    /// The node of a resource slice.
    func node(ofSlice name: String) -> String?
}

/// A cluster without any objects.
public struct NoRelations: NodeRelations {
    public init() {}
    public func isNeeded(_ need: PodNeed, in namespace: String, on node: String) -> Bool { false }
    public func claims(on node: String) -> [(namespace: String, name: String)] { [] }
    public func isPod(_ name: String, in namespace: String, on node: String) -> Bool { false }
    public func volumes(ofClaim name: String, in namespace: String) -> [CoreV1.PersistentVolume] { [] }
    public func volume(_ name: String) -> CoreV1.PersistentVolume? { nil }
    public func node(ofAttachment name: String) -> String? { nil }
    public func node(ofSlice name: String) -> String? { nil }
}

/// An object that can be related to a node.
enum NodeObject {
    case pod, secret, configMap, claim, volume, attachment, resourceClaim, serviceAccount, slice
}

extension NodeRelations {
    /// Whether an object is bound to a node, or needed by a pod that is.
    func relates(
        _ object: NodeObject, _ namespace: String, _ name: String, to node: String
    ) -> Bool {
        switch object {
        case .pod: isPod(name, in: namespace, on: node)
        case .attachment: self.node(ofAttachment: name) == node
        case .slice: self.node(ofSlice: name) == node
        case .volume: isVolume(name, neededOn: node)
        case .secret: isSecret(name, in: namespace, neededOn: node)
        case .configMap: isNeeded(PodNeed(.configMap, name), in: namespace, on: node)
        case .claim: isNeeded(PodNeed(.claim, name), in: namespace, on: node)
        case .resourceClaim: isNeeded(PodNeed(.resourceClaim, name), in: namespace, on: node)
        case .serviceAccount: isNeeded(PodNeed(.serviceAccount, name), in: namespace, on: node)
        }
    }

    /// Whether a pod on the node uses the claim that the volume is bound to.
    private func isVolume(_ name: String, neededOn node: String) -> Bool {
        guard let claim = volume(name)?.spec.claimRef else { return false }
        return isNeeded(PodNeed(.claim, claim.name), in: claim.namespace, on: node)
    }

    /// Whether a pod on the node uses the secret, directly or through a volume. A volume's secret can be in any
    /// namespace, such as that of the volume's driver.
    private func isSecret(_ name: String, in namespace: String, neededOn node: String) -> Bool {
        if isNeeded(PodNeed(.secret, name), in: namespace, on: node) { return true }
        let wanted = VolumeReferences.Secret(namespace: namespace, name: name)
        return claims(on: node).contains { claim in
            volumes(ofClaim: claim.name, in: claim.namespace).contains { VolumeReferences($0).secrets.contains(wanted) }
        }
    }
}
