import Kubernetes
import Wire

/// A kind that is created in masses, with the fields in which similar objects differ.
///
/// A field may be listed only if defaults, admission, validation and warnings treat all values of its
/// ``VariableKind`` alike. They may copy a value, and compare it with others of its kind.
enum RecipeKind {
    private typealias Fields = [(path: String, content: VariablePaths.Content)]

    private static let pod: VariablePaths = paths(CoreV1.Pod.messageType, pod: "")
    private static let job: VariablePaths = paths(BatchV1.Job.messageType, pod: "spec.template.")

    /// Returns nil for a write without recipes. `tools/bench recipes` must show that they save a fifth of the others.
    static func paths(of operation: Operation) -> VariablePaths? {
        guard operation.verb == .create, operation.subresource == nil else { return nil }
        if operation.servedType === CoreV1.Pod.messageType { return pod }
        return operation.servedType === BatchV1.Job.messageType ? job : nil
    }

    /// - Parameter pod: Begins the paths of the pod's metadata and spec.
    private static func paths(_ type: MessageType, pod: String) -> VariablePaths {
        var fields: Fields = [
            ("metadata.name", .value(.name)), ("metadata.generateName", .value(.prefix)),
            ("metadata.uid", .value(.uid)), ("metadata.ownerReferences.uid", .value(.uid)),
            ("metadata.ownerReferences.name", .value(.text)),
        ]
        for metadata in Set(["metadata", "\(pod)metadata"]) {
            fields += [("\(metadata).labels", .values(.labelValue)), ("\(metadata).annotations", .annotations)]
        }
        for list in ["\(pod)spec.containers", "\(pod)spec.initContainers"] {
            fields += [
                ("\(list).image", .value(.image)), ("\(list).env.value", .value(.environmentValue)),
                ("\(list).command", .value(.text)), ("\(list).args", .value(.text)),
            ]
        }
        return VariablePaths(of: type, fields)
    }

    /// Whether an object has a part whose rules depend on the values of variables after all.
    static func isIrregular(_ object: Message) -> Bool {
        let metadata: MetaV1.ObjectMeta = object.metadata
        // Managed fields sort owners by uid. Server-side apply reads the annotation.
        if metadata.ownerReferences.count > 1 || metadata.annotations[LastApplied.annotation] != nil { return true }
        // A selector can exclude single values of the template's labels.
        if BatchV1.Job(object)?.spec.selector?.matchExpressions.isEmpty == false { return true }
        // The claim of an ephemeral volume is named after the pod.
        return CoreV1.Pod(object)?.spec.volumes.contains { $0.volumeSource.ephemeral != nil } ?? false
    }
}
