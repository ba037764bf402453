import APIErrors
import Kubernetes
import Wire

extension Registry {
    /// Binds a pod to a node. This is the only way to set the node of an existing pod. The resource `bindings` is an older
    /// path of the same operation.
    func bind(_ operation: Operation) async throws(APIError) -> Outcome {
        guard operation.verb == .create else { throw .methodNotAllowed }
        var sent = try await admitted(sent: decode(operation), operation)
        guard let binding = CoreV1.Binding(sent) else {
            throw .badRequest("the body is no Binding")
        }
        let name = operation.name ?? binding.metadata.name
        guard binding.metadata.name == name else {
            throw .badRequest("name in URL does not match name in Binding object")
        }
        try checkTarget(binding.target)
        guard !name.isEmpty else { throw .badRequest("Name parameter required.") }
        try setNamespace(of: &sent, operation)
        var pods = operation
        if operation.subresource == nil {
            pods.aimAtBindingOfPod()
            pods.keepAuthorization(of: operation)
        }
        pods.name = name
        pods.wantsJSON = false
        let now = Timestamp(seconds: environment.now().seconds)
        _ = try await change(pods, name: name, retries: true) { (current: Message) throws(APIError) in
            Proposal(try Self.bound(CoreV1.Pod(unchecked: current), by: binding, at: now).tree, from: .binding)
        }
        return .tree(Self.created.tree, status: 201)
    }

    static let created = MetaV1.Status {
        $0.status = "Success"
        $0.code = 201
    }

    private func checkTarget(_ target: CoreV1.ObjectReference) throws(APIError) {
        if !["", "Node"].contains(target.kind) {
            throw .failure(
                "target.kind: Unsupported value: \"\(target.kind)\": "
                    + "supported values: \"Node\", \"<empty>\"")
        }
        if target.name.isEmpty { throw .failure("target.name: Required value") }
    }

    private static func bound(
        _ pod: CoreV1.Pod, by binding: CoreV1.Binding, at now: Timestamp
    ) throws(APIError) -> CoreV1.Pod {
        var pod = pod
        let name = pod.metadata.name
        let resource = GroupResource(resource: "pods/binding")
        let preconditions: [(field: String, given: String, actual: String)] = [
            ("UID", binding.metadata.uid, pod.metadata.uid),
            ("ResourceVersion", binding.metadata.resourceVersion, pod.metadata.resourceVersion),
        ]
        for (field, given, actual) in preconditions where !given.isEmpty && given != actual {
            throw .failedPrecondition(
                field, GroupResource(resource: "pods"), namespace: pod.metadata.namespace, name: name, given: given,
                actual: actual)
        }
        if pod.metadata.isBeingDeleted {
            throw .conflict(resource, name, because: "pod \(name) is being deleted, cannot be assigned to a host")
        }
        if !pod.spec.nodeName.isEmpty {
            throw .conflict(
                resource, name,
                because:
                    "pod \(name) is already assigned to node \"\(pod.spec.nodeName)\"")
        }
        if !pod.spec.schedulingGates.isEmpty {
            throw .conflict(resource, name, because: "pod \(name) has non-empty .spec.schedulingGates")
        }
        pod.spec.nodeName = binding.target.name
        pod.status.nominatedNodeName = ""
        if !binding.metadata.annotations.isEmpty { pod.metadata.annotations.merge(binding.metadata.annotations) { $1 } }
        if !binding.metadata.labels.isEmpty { pod.metadata.labels.merge(binding.metadata.labels) { $1 } }
        pod.status.conditions.removeAll { $0.type == "PodScheduled" }
        pod.status.conditions.append(
            CoreV1.PodCondition {
                $0.type = "PodScheduled"
                $0.status = "True"
                $0.lastTransitionTime = now
            })
        return pod
    }
}

extension Operation {
    fileprivate mutating func aimAtBindingOfPod() {
        type = CoreV1.Pod.messageType
        guard let pods = type.resource else { preconditionFailure("pods are a resource") }
        resource = pods
        subresource = pods.subresources.first { $0.name == "binding" }
        definition = nil
    }
}
