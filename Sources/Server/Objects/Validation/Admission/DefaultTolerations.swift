public import Kubernetes
internal import Wire

/// How long pods stay on a node that is not ready or not reachable, unless they say so themselves.
public struct DefaultTolerations: Hashable, Sendable {
    public var notReadySeconds: Int
    public var unreachableSeconds: Int

    public init(notReadySeconds: Int = 300, unreachableSeconds: Int = 300) {
        self.notReadySeconds = notReadySeconds
        self.unreachableSeconds = unreachableSeconds
    }

    /// Adds the tolerations that the pod lacks.
    public func apply(to pod: inout CoreV1.Pod) {
        let given = pod.spec.tolerations
        let missing = tolerations.filter { standard in
            !given.contains { toleration in
                (toleration.key.isEmpty || toleration.key == standard.key)
                    && (toleration.effect.isEmpty || toleration.effect == standard.effect)
            }
        }
        if !missing.isEmpty { pod.spec.tolerations = given + missing }
    }

    private var tolerations: [CoreV1.Toleration] {
        [("not-ready", notReadySeconds), ("unreachable", unreachableSeconds)].map { state, seconds in
            CoreV1.Toleration {
                $0.key = "node.kubernetes.io/\(state)"
                $0.operator = "Exists"
                $0.effect = "NoExecute"
                $0.tolerationSeconds = seconds
            }
        }
    }
}
