import APIErrors
import Kubernetes
import Wire

/// Refuses to change the parallelism of a Job whose pods are placed together.
struct JobValidation: ReusablePlugin {
    func handles(_ type: MessageType) -> Bool { type === BatchV1.Job.messageType }

    func validate(_ request: AdmissionRequest) throws(APIError) {
        guard request.verb == .update, request.subresource == nil,
            request.registry.resources.current.optionalAPIs.hasPodGroups, let job = BatchV1.Job(request.object),
            let old = request.old.flatMap({ BatchV1.Job($0) }), job.spec.parallelism != old.spec.parallelism,
            let group = try groups(of: old, request).first(where: { $0.spec.schedulingPolicy.gang != nil })
        else { return }
        throw request.refusal(
            "cannot change parallelism for a Job referencing gang-scheduled PodGroup \(group.metadata.name.quoted)")
    }

    /// Returns the group that the job's pods name; else those that the job owns.
    private func groups(
        of job: BatchV1.Job, _ request: AdmissionRequest
    ) throws(APIError) -> [SchedulingV1alpha2.PodGroup] {
        if let name = job.spec.template.spec.schedulingGroup?.podGroupName {
            let group: SchedulingV1alpha2.PodGroup? = try request.registry.find(
                namespace: request.namespace, name: name)
            return group.map { [$0] } ?? []
        }
        return try request.registry.all(SchedulingV1alpha2.PodGroup.self).filter { group in
            group.metadata.namespace == request.namespace
                && group.metadata.controllerReference?.uid == job.metadata.uid
        }
    }
}
