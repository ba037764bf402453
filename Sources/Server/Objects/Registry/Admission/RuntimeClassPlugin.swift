import APIErrors
import Kubernetes
import Wire

/// Adds the overhead, the node selector and the tolerations of the runtime class to a new pod.
struct RuntimeClassPlugin: MutatingPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === CoreV1.Pod.messageType }

    func mutates(_ write: WriteClass) -> Bool { write.isCreation }

    func validates(_ write: WriteClass) -> Bool { write.isCreation }

    /// - Throws: 403 if the class does not exist or conflicts with the pod.
    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        guard var pod = CoreV1.Pod(request.object),
            let runtime = try runtimeClass(of: pod, request)
        else { return }
        if let overhead = runtime.overhead {
            guard pod.spec.overhead.isEmpty || overhead.matches(pod.spec.overhead) else {
                throw request.refusal(Self.otherOverhead)
            }
            pod.spec.overhead = overhead.ofPod
        }
        if let scheduling = runtime.scheduling { try apply(scheduling, to: &pod, request) }
        request.object = pod.tree
    }

    /// - Throws: 403 for an overhead that is not the class's. A webhook can have changed both.
    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard let pod = CoreV1.Pod(request.object) else { return }
        guard let overhead = try runtimeClass(of: pod, request)?.overhead else {
            // The patch of a webhook makes an empty overhead an absent one.
            let isSentEmpty: Bool =
                !request.webhookReinvocation.isNeeded && request.sent.hasEmptyValue(at: ["spec", "overhead"])
            if pod.spec.overhead.isEmpty, !isSentEmpty { return }
            throw request.refusal("pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")
        }
        guard overhead.matches(pod.spec.overhead) else { throw request.refusal(Self.otherOverhead) }
    }

    private static let otherOverhead = "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead"

    private func runtimeClass(
        of pod: CoreV1.Pod, _ request: AdmissionRequest
    ) throws(APIError) -> NodeV1.RuntimeClass? {
        guard let name = pod.spec.runtimeClassName else { return nil }
        guard let found: NodeV1.RuntimeClass = try request.registry.find(namespace: nil, name: name) else {
            throw request.refusal("pod rejected: RuntimeClass \(name.quoted) not found")
        }
        return found
    }

    private func apply(
        _ scheduling: NodeV1.Scheduling, to pod: inout CoreV1.Pod, _ request: AdmissionRequest
    ) throws(APIError) {
        var selector = pod.spec.nodeSelector
        for (key, value) in scheduling.nodeSelector.sorted(by: { $0.key < $1.key }) {
            if let own = selector[key], own != value {
                throw request.refusal(
                    "conflict: runtimeClass.scheduling.nodeSelector[\(key)] = \(value); "
                        + "pod.spec.nodeSelector[\(key)] = \(own)")
            }
            selector[key] = value
        }
        pod.spec.nodeSelector = selector
        pod.spec.tolerations = TolerationSet.merge(pod.spec.tolerations + scheduling.tolerations)
    }
}

extension NodeV1.Overhead {
    /// The amounts as a pod stores them: rounded up to a thousandth.
    fileprivate var ofPod: [String: Quantity] {
        podFixed.mapValues { $0.milliunits == .max ? $0 : Quantity(milli: Int($0.milliunits), format: $0.format) }
    }

    /// Compares the values, not their units.
    fileprivate func matches(_ amounts: [String: Quantity]) -> Bool {
        ofPod.mapValues(\.amount) == amounts.mapValues(\.amount)
    }
}
