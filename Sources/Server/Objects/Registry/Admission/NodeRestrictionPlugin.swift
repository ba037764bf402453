import APIErrors
import Authentication
import Authorization
import Kubernetes
import PKI
import Wire

/// Restricts nodes to writes of their own objects and pods.
struct NodeRestrictionPlugin: MutatingPlugin, ReusablePlugin {
    /// A node without a name may write nothing, whatever its kind.
    func handles(_ type: MessageType) -> Bool { true }

    func mutates(_ write: WriteClass) -> Bool { write.verb != .connect }

    func validates(_ write: WriteClass) -> Bool { write.verb == .delete }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) { try validate(request) }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard let node = NodeRestriction(of: request.operation.caller) else { return }
        guard !node.node.isEmpty else {
            throw request.refusal("could not determine node from user \(request.operation.caller.name.quoted)")
        }
        if let refusal = try refusal(of: request, by: node) { throw request.refusal(refusal) }
    }

    private func refusal(
        of request: AdmissionRequest, by node: NodeRestriction
    ) throws(APIError) -> NodeRestriction.Refusal? {
        let object = request.object
        let name = request.operation.name ?? object.metadata.name
        switch (request.operation.resource.name, request.operation.type.group) {
        case ("pods", ""): return try refusal(ofPod: request, by: node)
        case ("nodes", ""):
            if let refusal = node.refusal(ofNode: name) { return refusal }
            guard request.verb != .delete, let new = CoreV1.Node(object) else { return nil }
            return node.refusal(of: new, replacing: request.old.flatMap { CoreV1.Node($0) })
        case ("persistentvolumeclaims", ""):
            guard request.subresource == "status" else { return "may only update PVC status" }
            guard let new = CoreV1.PersistentVolumeClaim(object),
                let old = request.old.flatMap({ CoreV1.PersistentVolumeClaim($0) })
            else { return nil }
            return node.refusal(ofStatus: new, replacing: old)
        case ("serviceaccounts", ""):
            guard let asked = AuthenticationV1.TokenRequest(object) else { return nil }
            return try refusal(of: asked, by: node, request)
        case ("leases", "coordination.k8s.io"): return node.refusal(ofLease: name, in: request.namespace)
        case ("csinodes", "storage.k8s.io"): return node.refusal(ofCSINode: name)
        case ("resourceslices", "resource.k8s.io"):
            guard let slice = ResourceV1.ResourceSlice(object) else { return nil }
            switch request.verb {
            case .create: return node.refusal(ofCreating: slice)
            case .delete: return node.refusal(ofDeleting: slice)
            default: return nil
            }
        case ("certificatesigningrequests", "certificates.k8s.io"):
            guard request.verb == .create, let new = CertificatesV1.CertificateSigningRequest(object) else {
                return nil
            }
            return try refusal(of: new, by: node, request)
        default: return nil
        }
    }

    private func refusal(
        ofPod request: AdmissionRequest, by node: NodeRestriction
    ) throws(APIError) -> NodeRestriction.Refusal? {
        switch (request.subresource, request.verb) {
        case (nil, .create):
            guard let pod = CoreV1.Pod(request.object) else { return nil }
            return try node.refusal(ofCreating: pod) { () throws(APIError) in
                let itself: CoreV1.Node = try request.registry.existing(nil, node.node)
                return itself.metadata.uid
            }
        case (nil, .delete): return CoreV1.Pod(request.object).flatMap(node.refusal(ofDeleting:))
        case (nil, _):
            return "unexpected operation \"UPDATE\", node \(node.node.quoted) can only create and delete mirror pods"
        case ("status", _):
            guard let new = CoreV1.Pod(request.object), let old = request.old.flatMap({ CoreV1.Pod($0) }) else {
                return nil
            }
            return node.refusal(ofStatus: new, replacing: old)
        case ("eviction", _):
            let pod: CoreV1.Pod = try request.registry.existing(request.namespace, request.operation.name ?? "")
            return node.refusal(ofEvicting: pod)
        case (let other?, _):
            return "unexpected pod subresource \(other.quoted), only 'status' and 'eviction' are allowed"
        }
    }

    /// A node may request a node certificate only for itself.
    private func refusal(
        of new: CertificatesV1.CertificateSigningRequest, by node: NodeRestriction,
        _ request: AdmissionRequest
    ) throws(APIError) -> NodeRestriction.Refusal? {
        let signers = ["kubernetes.io/kubelet-serving", "kubernetes.io/kube-apiserver-client-kubelet"]
        guard signers.contains(new.spec.signerName) else { return nil }
        let name = "system:node:\(node.node)"
        return try request.certificateRequest(new).commonName == name
            ? nil : "can only create a node CSR with CN=\(name)"
    }

    /// A node may request tokens only for pods that it runs.
    private func refusal(
        of asked: AuthenticationV1.TokenRequest, by node: NodeRestriction, _ request: AdmissionRequest
    ) throws(APIError) -> NodeRestriction.Refusal? {
        let bound = asked.spec.boundObjectRef
        if let refusal = node.refusal(ofTokenBoundTo: bound, pod: nil) { return refusal }
        let pod: CoreV1.Pod = try request.registry.existing(request.namespace, bound?.name ?? "")
        if let refusal = node.refusal(ofTokenBoundTo: bound, pod: pod) { return refusal }
        return try request.registry.audienceRefusal(asked.spec.audiences, pod, request.operation)
    }
}

extension Registry {
    /// Checks that a node requests at most one audience. The pod must use it, or the node must have the verb
    /// `request-serviceaccounts-token-audience` for it.
    fileprivate func audienceRefusal(
        _ audiences: [String], _ pod: CoreV1.Pod, _ operation: Operation
    ) throws(APIError) -> NodeRestriction.Refusal? {
        guard audiences.count <= 1 else { return "node may only request 0 or 1 audiences" }
        let audience = audiences.first ?? ""
        for volume in pod.spec.volumes {
            if try self.audiences(of: volume, in: pod).contains(audience) { return nil }
        }
        let asked = Attributes(
            user: operation.caller, verb: "request-serviceaccounts-token-audience",
            resource: audience, namespace: pod.metadata.namespace, name: operation.name ?? "")
        guard authorizer.verdict(on: asked, under: policy.current).decision != .allow else {
            return nil
        }
        return "audience \"\(audience)\" not found in pod spec volume, \(operation.caller.name) "
            + "is not authorized to request tokens for this audience"
    }

    /// Returns the audiences of a volume's projected tokens, or those that its driver needs.
    private func audiences(
        of volume: CoreV1.Volume, in pod: CoreV1.Pod
    ) throws(APIError) -> [String] {
        let source = volume.volumeSource
        if let projected = source.projected {
            return projected.sources.compactMap { $0.serviceAccountToken?.audience }
        }
        var driverName = source.csi?.driver
        if let claimName = volume.claimName(inPod: pod.metadata.name) {
            guard
                let claim: CoreV1.PersistentVolumeClaim = try find(
                    namespace: pod.metadata.namespace, name: claimName),
                let bound: CoreV1.PersistentVolume = try find(namespace: nil, name: claim.spec.volumeName)
            else { return [] }
            driverName = bound.csiVolume?.driver
        } else if driverName == nil {
            driverName = source.migrated(name: "", inNamespace: pod.metadata.namespace)?.csiVolume?.driver
        }
        guard let driverName else { return [] }
        let driver: StorageV1.CSIDriver? = try find(namespace: nil, name: driverName)
        return driver?.spec.tokenRequests.map(\.audience) ?? []
    }
}
