public import Kubernetes

/// An object in a pod's namespace that the pod's node may read.
public struct PodNeed: Hashable, Sendable {
    public enum Kind: Sendable { case secret, configMap, claim, resourceClaim, serviceAccount }

    public let kind: Kind
    public let name: String

    init(_ kind: Kind, _ name: String) {
        self.kind = kind
        self.name = name
    }

    /// Mirror pods count for nothing: their node created them, and must not grant itself rights.
    public static func all(of pod: CoreV1.Pod) -> Set<PodNeed> {
        guard !pod.isMirror else { return [] }
        let references = PodReferences(pod)
        var needs: Set<PodNeed> = [PodNeed(.serviceAccount, references.serviceAccount)]
        for name in references.secrets { needs.insert(PodNeed(.secret, name)) }
        for name in references.configMaps { needs.insert(PodNeed(.configMap, name)) }
        for name in references.claims { needs.insert(PodNeed(.claim, name)) }
        for name in references.resourceClaims { needs.insert(PodNeed(.resourceClaim, name)) }
        return needs
    }
}
