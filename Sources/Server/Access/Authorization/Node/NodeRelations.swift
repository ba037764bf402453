import ByteText
public import Kubernetes

/// The relations between nodes and stored objects that the node authorizer needs.
public protocol NodeRelations: Sendable {
    /// The pods of a namespace that are bound to a node; those of all namespaces if it is nil.
    func pods(on node: String, in namespace: String?) -> [CoreV1.Pod]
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
    public func pods(on node: String, in namespace: String?) -> [CoreV1.Pod] { [] }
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
    ///
    /// - Complexity: O(pods of the node in the namespace); each is decoded. For a secret that none of them names, O(pods
    ///   of the node).
    func relates(
        _ object: NodeObject, _ namespace: String, _ name: String, to node: String
    ) -> Bool {
        switch object {
        case .pod: isPod(name, in: namespace, on: node)
        case .attachment: self.node(ofAttachment: name) == node
        case .slice: self.node(ofSlice: name) == node
        case .volume: isVolume(name, neededOn: node)
        case .secret: isSecret(name, in: namespace, neededOn: node)
        case .configMap: references(node, namespace).contains { $0.configMaps.contains(name) }
        case .claim: references(node, namespace).contains { $0.claims.contains(name) }
        case .resourceClaim:
            references(node, namespace).contains { $0.resourceClaims.contains(name) }
        case .serviceAccount: references(node, namespace).contains { $0.serviceAccount == name }
        }
    }

    /// What the pods on the node need. Mirror pods count for nothing: their node created them, and must not grant itself
    /// rights.
    private func references(_ node: String, _ namespace: String) -> [PodReferences] {
        pods(on: node, in: namespace).filter { !$0.isMirror }.map(PodReferences.init)
    }

    /// Whether a pod on the node uses the claim that the volume is bound to.
    private func isVolume(_ name: String, neededOn node: String) -> Bool {
        guard let claim = volume(name)?.spec.claimRef else { return false }
        return references(node, claim.namespace).contains { $0.claims.contains(claim.name) }
    }

    /// Whether a pod on the node uses the secret, directly or through a volume. A volume's secret can be in any
    /// namespace, such as that of the volume's driver.
    private func isSecret(_ name: String, in namespace: String, neededOn node: String) -> Bool {
        if references(node, namespace).contains(where: { $0.secrets.contains(name) }) { return true }
        let wanted = VolumeReferences.Secret(namespace: namespace, name: name)
        return pods(on: node, in: nil).contains { pod in
            !pod.isMirror
                && PodReferences.claims(of: pod).contains { claim in
                    volumes(ofClaim: claim, in: pod.metadata.namespace).contains {
                        VolumeReferences($0).secrets.contains(wanted)
                    }
                }
        }
    }
}
