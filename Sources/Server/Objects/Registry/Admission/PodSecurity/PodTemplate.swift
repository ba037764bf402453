import Kubernetes
import Wire

extension Message {
    /// The pod in this object, or the template of the pods that a controller creates from it.
    var podTemplate: (metadata: MetaV1.ObjectMeta, spec: CoreV1.PodSpec)? {
        if let pod = CoreV1.Pod(self) { return (pod.metadata, pod.spec) }
        let template =
            CoreV1.PodTemplate(self)?.template ?? CoreV1.ReplicationController(self)?.spec.template
            ?? AppsV1.ReplicaSet(self)?.spec.template ?? AppsV1.Deployment(self)?.spec.template
            ?? AppsV1.StatefulSet(self)?.spec.template ?? AppsV1.DaemonSet(self)?.spec.template
            ?? BatchV1.Job(self)?.spec.template ?? BatchV1.CronJob(self)?.spec.jobTemplate.spec.template
        return template.map { ($0.metadata, $0.spec) }
    }

    /// The path of the ``podTemplate`` with a trailing dot; empty for a pod.
    var podTemplatePrefix: String {
        switch type {
        case CoreV1.Pod.messageType: ""
        case CoreV1.PodTemplate.messageType: "template."
        case BatchV1.CronJob.messageType: "spec.jobTemplate.spec.template."
        default: "spec.template."
        }
    }

    /// Whether objects of this type can have a ``podTemplate``.
    var hasPodTemplate: Bool { type === CoreV1.ReplicationController.messageType || podTemplate != nil }
}
