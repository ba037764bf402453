internal import Kubernetes
public import Wire

/// How long pods stay on a node that is not ready or not reachable, unless they say so themselves.
public struct DefaultTolerations: Hashable, Sendable {
    public var notReadySeconds: Int
    public var unreachableSeconds: Int

    public init(notReadySeconds: Int = 300, unreachableSeconds: Int = 300) {
        self.notReadySeconds = notReadySeconds
        self.unreachableSeconds = unreachableSeconds
    }

    /// Returns the edits of a pod that add the tolerations that it lacks.
    public func edits() -> EditPlan<Void> {
        let edits: [FieldEdit<Void>] = [("not-ready", notReadySeconds), ("unreachable", unreachableSeconds)].map {
            state, seconds in
            let standard: CoreV1.Toleration = CoreV1.Toleration {
                $0.key = "node.kubernetes.io/\(state)"
                $0.operator = "Exists"
                $0.effect = "NoExecute"
                $0.tolerationSeconds = seconds
            }
            let includesIt: FieldCondition =
                (.lacks("key") || .equals("key", standard.key))
                && (.lacks("effect") || .equals("effect", standard.effect))
            return .when(!.some("tolerations", includesIt), [.append("tolerations", .message(standard.tree))])
        }
        return EditPlan([.within("spec", edits)], of: CoreV1.Pod.messageType)
    }
}
