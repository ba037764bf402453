import APIErrors
import Kubernetes
import Wire

/// Refuses a PodGroup whose Workload does not exist, or lacks the template that the PodGroup names.
struct PodGroupWorkloadExists: ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === SchedulingV1alpha2.PodGroup.messageType }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.isCreation, let group = SchedulingV1alpha2.PodGroup(request.object),
            let wanted = group.spec.podGroupTemplateRef?.workload
        else { return }
        let name = wanted.workloadName
        let found: SchedulingV1alpha2.Workload? = try request.registry.find(
            namespace: request.namespace, name: name)
        guard let workload = found else {
            throw request.refusal("PodGroup rejected: Workload \(name.quoted) not found")
        }
        if workload.metadata.isBeingDeleted {
            throw request.refusal("PodGroup rejected: Workload \(name.quoted) is being deleted")
        }
        let template = wanted.podGroupTemplateName
        guard workload.spec.podGroupTemplates.contains(where: { $0.name == template }) else {
            throw request.refusal(
                "PodGroup rejected: PodGroupTemplate \(template.quoted) not found in Workload \(name.quoted)")
        }
    }
}
