import APIErrors
import Kubernetes
import Wire

/// Applies the defaults of the namespace's limit ranges to new pods, and refuses pods and claims outside of the ranges.
struct LimitRanger: MutatingPlugin, ReusablePlugin {
    private static let annotation = "kubernetes.io/limit-ranger"

    func handles(_ type: MessageType) -> Bool {
        type === CoreV1.Pod.messageType || type === CoreV1.PersistentVolumeClaim.messageType
    }

    func mutates(_ write: WriteClass) -> Bool { write.objectType === CoreV1.Pod.messageType && validates(write) }

    func validates(_ write: WriteClass) -> Bool {
        write.isCreation
            || write.verb == .update
                && write.subresource == (write.objectType === CoreV1.Pod.messageType ? "resize" : nil)
    }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        let ranges = ranges(for: request)
        guard !ranges.isEmpty, var pod = CoreV1.Pod(request.object) else { return }
        for range in ranges where Budget.spend(steps: 10) { Self.applyDefaults(of: range, to: &pod) }
        request.object = pod.tree
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        for range in ranges(for: request) {
            var violations: [CoreV1.LimitRangeItem.Violation] = []
            for item in range.spec.limits {
                try Budget.chargeRequest(steps: 10)
                if let pod = CoreV1.Pod(request.object) {
                    violations += item.violations(by: pod)
                } else if let claim = CoreV1.PersistentVolumeClaim(request.object) {
                    violations += item.violations(by: claim)
                }
            }
            if violations.isEmpty { continue }
            var error = request.refusal(Self.message(violations.map(\.text)))
            error.diagnostics = violations.prefix(InputLimits.issuesMax).map {
                Diagnostic(.limitRange(name: range.metadata.name), field: $0.field, text: $0.text)
            }
            throw error
        }
    }

    /// Returns the limit ranges for a request, by name.
    private func ranges(for request: AdmissionRequest) -> [CoreV1.LimitRange] {
        let ranges = request.registry.limitRanges.current(in: request.namespace)
        guard !ranges.isEmpty, request.old?.metadata.isBeingDeleted != true else { return [] }
        return ranges.sorted { $0.metadata.name.precedes($1.metadata.name) }
    }

    /// Joins all violations in one line, in brackets if there are several. Duplicates are removed.
    private static func message(_ violations: [String]) -> String {
        var seen: Set<String> = []
        let texts = violations.filter { seen.insert($0).inserted }
        return texts.count == 1 ? texts[0] : "[\(texts.joined(separator: ", "))]"
    }
}

extension LimitRanger {
    /// Adds the default amounts that containers do not specify, and lists them in an annotation.
    private static func applyDefaults(of range: CoreV1.LimitRange, to pod: inout CoreV1.Pod) {
        var limits: [String: Quantity] = [:]
        var requests: [String: Quantity] = [:]
        for item in range.spec.limits where item.type == "Container" {
            limits.merge(item.default) { $1 }
            requests.merge(item.defaultRequest) { $1 }
        }
        guard !limits.isEmpty || !requests.isEmpty else { return }
        let changes =
            add(requests, limits, to: &pod.spec.containers, "container")
            + add(requests, limits, to: &pod.spec.initContainers, "init container")
        guard !changes.isEmpty else { return }
        pod.metadata.annotations[annotation] = "LimitRanger plugin set: \(changes.joined(separator: "; "))"
    }

    /// Returns the added resources for each container.
    private static func add(
        _ requests: [String: Quantity], _ limits: [String: Quantity],
        to containers: inout [CoreV1.Container], _ kind: String
    ) -> [String] {
        var changes: [String] = []
        let bytes = (Array(requests.keys) + limits.keys).reduce(0) { $0 + 256 + 8 * $1.utf8.count }
        guard Budget.spend(bytes: bytes * containers.count) else { return [] }
        for index in containers.indices {
            let name = containers[index].name
            if let added = add(requests, to: &containers[index].resources.requests) {
                changes.append("\(added) request for \(kind) \(name)")
            }
            if let added = add(limits, to: &containers[index].resources.limits) {
                changes.append("\(added) limit for \(kind) \(name)")
            }
        }
        return changes
    }

    /// Adds the defaults of missing resources. Returns their names; nil if there are none.
    private static func add(
        _ defaults: [String: Quantity], to amounts: inout [String: Quantity]
    ) -> String? {
        let missing = defaults.filter { amounts[$0.key] == nil }
        guard !missing.isEmpty else { return nil }
        amounts.merge(missing) { own, _ in own }
        return missing.keys.sorted { $0.precedes($1) }.joined(separator: ", ")
    }
}
