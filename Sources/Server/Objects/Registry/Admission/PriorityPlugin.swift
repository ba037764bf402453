import APIErrors
import Kubernetes
import Validation
import Wire

/// Sets the priority of new pods from their class. Refuses a second default class, and to delete system classes.
struct PriorityPlugin: MutatingPlugin, ReusablePlugin {
    func handles(_ type: MessageType) -> Bool {
        type === CoreV1.Pod.messageType || type === SchedulingV1.PriorityClass.messageType
            || type === SchedulingV1alpha2.PodGroup.messageType
    }

    func mutates(_ write: WriteClass) -> Bool { write.subresource == nil }

    func validates(_ write: WriteClass) -> Bool { write.objectType === SchedulingV1.PriorityClass.messageType }

    func mutate(_ request: inout AdmissionRequest) throws(APIError) {
        if request.isCreation, let group = SchedulingV1alpha2.PodGroup(request.object) {
            return request.object = try withPriority(group, request).tree
        }
        guard let pod = CoreV1.Pod(request.object) else { return }
        if let old = request.old.flatMap({ CoreV1.Pod($0) }) {
            request.changePod { pod in
                // Clients that update a pod from a manifest do not send its priority.
                if pod.spec.priority == nil { pod.spec.priority = old.spec.priority }
                if pod.spec.preemptionPolicy == nil { pod.spec.preemptionPolicy = old.spec.preemptionPolicy }
            }
        } else {
            let priorityClass = try priorityClass(pod.spec.priorityClassName, request.registry)
            do throws(PodAdmission.Refusal) {
                try PodAdmission.applyPriority(of: priorityClass, to: &request.object)
            } catch { throw request.refusal(error.message) }
        }
    }

    /// Returns the group with the priority of its class, which counts for all of its pods.
    private func withPriority(
        _ group: SchedulingV1alpha2.PodGroup, _ request: AdmissionRequest
    ) throws(APIError) -> SchedulingV1alpha2.PodGroup {
        guard request.registry.resources.current.optionalAPIs.features.has(.workloadAwarePreemption) else {
            return group
        }
        var group = group
        let found = try priorityClass(group.spec.priorityClassName, request.registry)
        guard found != nil || group.spec.priorityClassName.isEmpty else {
            throw request.refusal("no PriorityClass with name \(group.spec.priorityClassName) was found")
        }
        let priority = found?.value ?? 0
        if let given = group.spec.priority, given != priority {
            throw request.refusal(
                "priority set in the pod group (\(given)) must match the priority computed (\(priority)) based on the "
                    + "priority class set in the spec")
        }
        (group.spec.priority, group.spec.priorityClassName) = (priority, found?.metadata.name ?? "")
        return group
    }

    /// Returns the class with a name; for the empty name, the cluster's default class.
    private func priorityClass(
        _ name: String, _ registry: Registry
    ) throws(APIError) -> SchedulingV1.PriorityClass? {
        guard name.isEmpty else { return try registry.find(namespace: nil, name: name) }
        return defaultClass(registry)
    }

    /// Returns the cluster's default class. As in Kubernetes, it is the lowest of several, which concurrent writes can
    /// bring about.
    private func defaultClass(_ registry: Registry) -> SchedulingV1.PriorityClass? {
        var found: SchedulingV1.PriorityClass?
        registry.priorityClasses.forEach { candidate in
            guard candidate.globalDefault else { return }
            if found.map({ candidate.value < $0.value }) ?? true { found = candidate }
        }
        return found
    }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard let priorityClass = SchedulingV1.PriorityClass(request.object) else { return }
        let name = priorityClass.metadata.name
        if request.verb == .delete {
            guard PodAdmission.isSystemPriorityClass(name) else { return }
            throw request.refusal("this is a system priority class and cannot be deleted")
        }
        guard priorityClass.globalDefault, let known = defaultClass(request.registry),
            request.isCreation || known.metadata.name != name
        else { return }
        throw request.refusal(
            "PriorityClass \(known.metadata.name) is already marked as default. Only one default can exist")
    }
}
