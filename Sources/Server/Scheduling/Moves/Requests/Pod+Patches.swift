import APIClient
import Kubernetes
import Wire

extension CoreV1.Pod {
    static let deletionCostAnnotation: String = "controller.kubernetes.io/pod-deletion-cost"

    /// Gives the pod another controller. The patch fails if the pod has changed. nil removes a key.
    func patch(mover: Mover?, _ annotations: [String: String?], controller: MetaV1.OwnerReference?) -> Patch {
        let owners: [MetaV1.OwnerReference] =
            metadata.ownerReferences.filter { !$0.isController } + (controller.map { [$0] } ?? [])
        return Self.patch(ofMetadata: [
            #""resourceVersion":\#(Self.json(.string(metadata.resourceVersion)))"#,
            #""labels":\#(Self.object([DetachedPod.label: mover?.rawValue]))"#,
            #""annotations":\#(Self.object(annotations))"#,
            #""ownerReferences":\#(Self.json(.list(owners.map { .message($0.tree) })))"#,
        ])
    }

    /// The patch fails for another pod with the same name. nil removes a key.
    func patch(annotations: [String: String?]) -> Patch {
        Self.patch(ofMetadata: [
            #""uid":\#(Self.json(.string(metadata.uid)))"#, #""annotations":\#(Self.object(annotations))"#,
        ])
    }

    private static func patch(ofMetadata fields: [String]) -> Patch {
        Patch(.merge, json: #"{"metadata":{\#(fields.joined(separator: ","))}}"#)
    }

    private static func json(_ value: Value) -> String { String(decoding: value.json, as: UTF8.self) }

    private static func object(_ entries: [String: String?]) -> String {
        let members: [String] = entries.map { "\(json(.string($0))):\($1.map { json(.string($0)) } ?? "null")" }
        return "{\(members.sorted().joined(separator: ","))}"
    }
}

extension MetaV1.OwnerReference {
    /// - Parameter blocksOwnerDeletion: As for the set's other pods. Some clusters require a further permission for it.
    static func replicaSet(_ name: String, uid: String, blocksOwnerDeletion: Bool) -> MetaV1.OwnerReference {
        MetaV1.OwnerReference {
            $0.apiVersion = "apps/v1"
            $0.kind = "ReplicaSet"
            $0.name = name
            $0.uid = uid
            $0.controller = true
            $0.blockOwnerDeletion = blocksOwnerDeletion
        }
    }
}

extension AppsV1.ReplicaSet {
    /// The controller of a pod that this set is to ignore. Blocking its deletion would need a further permission.
    var deploymentReference: MetaV1.OwnerReference? {
        var reference: MetaV1.OwnerReference? = metadata.controllerReference
        reference?.blockOwnerDeletion = nil
        return reference
    }
}
