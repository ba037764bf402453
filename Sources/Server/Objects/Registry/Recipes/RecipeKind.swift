import Kubernetes
import Wire

/// A kind that is written in masses, with the fields in which similar objects differ.
///
/// A field may be listed only if defaults, admission, validation and warnings treat all values of its
/// ``VariableKind`` alike. They may copy a value, and compare it with others of its kind.
final class RecipeKind: Sendable {
    private typealias Fields = [(path: String, content: VariablePaths.Content)]

    /// The kind of the objects' names.
    let names: VariableKind
    let paths: VariablePaths

    private init(_ view: any MessageView.Type, names: VariableKind = .name, _ fields: Fields) {
        self.names = names
        paths = VariablePaths(of: view.messageType, Self.metadata(names) + fields)
    }

    /// Returns nil for a write without recipes, which would save less than a third of it.
    static func of(_ operation: Operation) -> RecipeKind? {
        if let subresource = operation.subresource?.name {
            let isOfPod: Bool = operation.type === CoreV1.Pod.messageType && operation.write.patch != .json
            return isOfPod && (subresource == "status" || subresource == "binding") ? podStatus : nil
        }
        let type: MessageType = operation.servedType
        if operation.verb == .create { return created[type] ?? workloads[type] }
        return operation.write.patch == .apply ? workloads[type] : nil
    }

    /// The body of a write to a pod's subresource `binding`.
    static let binding: RecipeKind = RecipeKind(CoreV1.Binding.self, values(.subdomain, "target.name"))

    private static let created: [MessageType: RecipeKind] = [
        CoreV1.Pod.messageType: RecipeKind(CoreV1.Pod.self, containers(in: "spec")),
        CoreV1.ConfigMap.messageType: RecipeKind(CoreV1.ConfigMap.self, names: .subdomain, [("data", .values(.text))]),
        CoreV1.Event.messageType: RecipeKind(
            CoreV1.Event.self, names: .subdomain,
            event(about: "involvedObject") + values(.note, "message") + values(.text, "source.host")
                + values(.time, "firstTimestamp", "lastTimestamp")),
        EventsV1.Event.messageType: RecipeKind(
            EventsV1.Event.self, names: .subdomain,
            event(about: "regarding") + values(.note, "note") + values(.text, "deprecatedSource.host")
                + values(.time, "deprecatedFirstTimestamp", "deprecatedLastTimestamp")),
    ]

    private static let workloads: [MessageType: RecipeKind] = {
        let views: [any MessageView.Type] = [
            AppsV1.Deployment.self, AppsV1.ReplicaSet.self, AppsV1.StatefulSet.self, AppsV1.DaemonSet.self,
            BatchV1.Job.self,
        ]
        return views.reduce(into: [:]) { $0[$1.messageType] = RecipeKind($1, containers(in: "spec.template.spec")) }
    }()

    /// A binding or a write of the status does not check the spec, so more of it can vary.
    private static let podStatus: RecipeKind = {
        var fields: Fields = containers(in: "spec") + values(.subdomain, "spec.nodeName")
        fields += values(
            .tokenVolume, "spec.volumes.name", "spec.containers.volumeMounts.name",
            "spec.initContainers.volumeMounts.name")
        fields += values(.address, "status.hostIP", "status.hostIPs.ip", "status.podIP", "status.podIPs.ip")
        fields += values(.time, "status.startTime", "status.conditions.lastTransitionTime")
        for list in ["status.containerStatuses", "status.initContainerStatuses"] {
            fields += values(.text, "\(list).image", "\(list).imageID", "\(list).containerID")
            fields += values(.tokenVolume, "\(list).volumeMounts.name")
            for state in ["\(list).state", "\(list).lastState"] {
                fields += values(.text, "\(state).terminated.containerID")
                fields += values(
                    .time, "\(state).running.startedAt", "\(state).terminated.startedAt",
                    "\(state).terminated.finishedAt")
            }
        }
        return RecipeKind(CoreV1.Pod.self, fields)
    }()

    private static func values(_ kind: VariableKind, _ paths: String...) -> Fields { paths.map { ($0, .value(kind)) } }

    private static func metadata(_ names: VariableKind) -> Fields {
        var fields: Fields = [
            ("metadata.labels", .values(.labelValue)), ("metadata.annotations", .annotations),
            ("metadata.managedFields.fieldsV1", .fieldSet),
        ]
        fields += values(names, "metadata.name") + values(.prefix, "metadata.generateName")
        fields += values(.uid, "metadata.uid", "metadata.ownerReferences.uid")
        fields += values(.text, "metadata.ownerReferences.name") + values(.version, "metadata.resourceVersion")
        return fields + values(.time, "metadata.creationTimestamp") + values(.entryTime, "metadata.managedFields.time")
    }

    private static func containers(in spec: String) -> Fields {
        ["\(spec).containers", "\(spec).initContainers"].flatMap { list -> Fields in
            values(.image, "\(list).image") + values(.environmentValue, "\(list).env.value")
                + values(.text, "\(list).command", "\(list).args")
        }
    }

    private static func event(about subject: String) -> Fields {
        values(.text, "\(subject).name", "\(subject).uid", "\(subject).resourceVersion", "\(subject).fieldPath")
            + values(.shortText, "reportingInstance") + values(.microTime, "eventTime", "series.lastObservedTime")
    }

    /// Whether an object has a part whose rules depend on the values of variables after all.
    static func isIrregular(_ object: Message) -> Bool {
        let metadata: MetaV1.ObjectMeta = object.metadata
        // The write may remove the object. Managed fields sort owners by uid. Server-side apply reads the annotation.
        if metadata.deletionTimestamp != nil || metadata.ownerReferences.count > 1
            || metadata.annotations[LastApplied.annotation] != nil
        {
            return true
        }
        guard let pod = CoreV1.Pod(object) else { return false }
        // Managed fields sort addresses. The claim of an ephemeral volume is named after the pod.
        return pod.status.podIPs.count > 1 || pod.spec.volumes.contains { $0.volumeSource.ephemeral != nil }
    }
}
