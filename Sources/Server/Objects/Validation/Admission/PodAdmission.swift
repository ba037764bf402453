public import Kubernetes
public import Wire

/// The changes of Kubernetes' built-in admission to a pod before validation. Pure functions: the caller looks up other
/// objects.
public enum PodAdmission {
    /// Why a pod is not admitted. The text follows `pods "x" is forbidden: `.
    public struct Refusal: Error, Hashable, Sendable {
        public let message: String
    }

    private static let tokenPath = "/var/run/secrets/kubernetes.io/serviceaccount"
    private static let volumePrefix = "kube-api-access-"
    private static let tokenSeconds = 3607

    // MARK: Service accounts

    /// Returns the service account of a pod, `default` if it has none.
    public static func serviceAccountName(of pod: Message) -> String {
        let name: String = pod.text(at: accountName)
        return name.isEmpty ? "default" : name
    }

    private static let accountName: FieldPaths = paths("spec.serviceAccountName")

    private static func paths(_ paths: String...) -> FieldPaths { FieldPaths(paths, in: CoreV1.Pod.messageType) }

    private static func ofSpec<Input>(_ edits: FieldEdit<Input>...) -> EditPlan<Input> {
        EditPlan([.within("spec", edits)], of: CoreV1.Pod.messageType)
    }

    /// Returns the refusal of a pod whose account does not exist.
    public static func missingServiceAccount(_ name: String, namespace: String) -> Refusal {
        Refusal(
            message: "error looking up service account \(namespace)/\(name): "
                + "serviceaccount \"\(name)\" not found")
    }

    /// Sets the service account of a pod and its image pull secrets. Unless pod or account disable it, also adds a
    /// token volume and mounts it in every container that has no mount at that path.
    ///
    /// - Parameter volumeSuffix: Five random characters.
    public static func applyServiceAccount(
        _ account: CoreV1.ServiceAccount, to pod: inout Message, volumeSuffix: String
    ) {
        pod.apply(accountEdits, account)
        guard pod.values(at: automount).first.flatMap(Bool.init) ?? account.automountServiceAccountToken ?? true else {
            return
        }
        let present: String? = pod.values(at: volumeNames).lazy.compactMap(String.init).first {
            $0.hasPrefix(volumePrefix)
        }
        let name: String = present ?? volumePrefix + volumeSuffix
        if present == nil { pod.apply(tokenVolume, name) }
        // Each container gets a copy of the name, which is not validated yet.
        if name.utf8.count <= 253 { pod.apply(tokenMounts, name) }
    }

    private static let automount: FieldPaths = paths("spec.automountServiceAccountToken")
    private static let volumeNames: FieldPaths = paths("spec.volumes.name")
    private static let lacksToken: FieldCondition = !.equals("volumeMounts.mountPath", tokenPath)

    private static let accountEdits: EditPlan<CoreV1.ServiceAccount> = ofSpec(
        .fill("serviceAccountName", "default"), .set("serviceAccount", .copy("serviceAccountName")),
        .fill("imagePullSecrets", .input { $0.tree["imagePullSecrets"] }))

    /// The input is the volume's name.
    private static let tokenVolume: EditPlan<String> = ofSpec(
        .when(
            .some("initContainers", lacksToken) || .some("containers", lacksToken),
            [.appendNew("volumes", [.set("name", .input(\.value)), .set("volumeSource", .message(tokenSource.tree))])]))

    private static let tokenMounts: EditPlan<String> = {
        let mount: [FieldEdit<String>] = [
            .set("name", .input(\.value)), .set("readOnly", true), .set("mountPath", .value(tokenPath.value)),
        ]
        let edits: [FieldEdit<String>] = [.when(lacksToken, [.appendNew("volumeMounts", mount)])]
        return ofSpec(.each("initContainers", edits), .each("containers", edits))
    }()

    /// The source of every pod's token volume.
    static let tokenSource = CoreV1.VolumeSource {
        $0.projected = CoreV1.ProjectedVolumeSource {
            $0.sources = [token, authority, namespace]
            $0.defaultMode = 0o644
        }
    }
    private static let token = CoreV1.VolumeProjection {
        $0.serviceAccountToken = CoreV1.ServiceAccountTokenProjection {
            $0.expirationSeconds = tokenSeconds
            $0.path = "token"
        }
    }
    private static let authority = CoreV1.VolumeProjection {
        $0.configMap = CoreV1.ConfigMapProjection {
            $0.localObjectReference.name = "kube-root-ca.crt"
            $0.items = [
                CoreV1.KeyToPath {
                    $0.key = "ca.crt"; $0.path = "ca.crt"
                }
            ]
        }
    }
    private static let namespace = CoreV1.VolumeProjection {
        $0.downwardAPI = CoreV1.DownwardAPIProjection {
            $0.items = [
                CoreV1.DownwardAPIVolumeFile {
                    $0.path = "namespace"
                    $0.fieldRef = CoreV1.ObjectFieldSelector {
                        $0.apiVersion = "v1"
                        $0.fieldPath = "metadata.namespace"
                    }
                }
            ]
        }
    }

    // MARK: Priority

    /// Sets the priority of a pod from its class.
    ///
    /// - Parameter priorityClass: The class that the pod names, else the cluster's default class, else nil.
    /// - Throws: ``Refusal`` if the class does not exist or the pod has a different priority.
    public static func applyPriority(
        of priorityClass: SchedulingV1.PriorityClass?, to pod: inout Message
    ) throws(Refusal) {
        let name: String = priorityClassName(of: pod)
        if !name.isEmpty, priorityClass == nil {
            throw Refusal(message: "no PriorityClass with name \(name) was found")
        }
        let own: [Value] = pod.values(at: priorityFields)
        let priority = priorityClass?.value ?? 0
        if let given = own.first.flatMap(Int.init), given != priority {
            throw Refusal(
                message: "the integer value of priority (\(given)) must not be provided "
                    + "in pod spec; priority admission controller computed \(priority) from the given "
                    + "PriorityClass name")
        }
        let policy = priorityClass?.preemptionPolicy ?? "PreemptLowerPriority"
        if let given = own.last.flatMap(String.init), given != policy {
            throw Refusal(
                message: "the string value of PreemptionPolicy (\(given)) must not be "
                    + "provided in pod spec; priority admission controller computed \(policy) from the "
                    + "given PriorityClass name")
        }
        pod.apply(priorityEdits, (priorityClass?.metadata.name ?? "", priority, policy))
    }

    public static func priorityClassName(of pod: Message) -> String { pod.text(at: className) }

    private static let className: FieldPaths = paths("spec.priorityClassName")
    private static let priorityFields: FieldPaths = paths("spec.priority", "spec.preemptionPolicy")
    private static let priorityEdits: EditPlan<(name: String, priority: Int, policy: String)> = ofSpec(
        .set("priorityClassName", .input { $0.name.value }), .set("priority", .input { $0.priority.value }),
        .set("preemptionPolicy", .input { $0.policy.value }))

    /// Whether the server creates the class with this name.
    public static func isSystemPriorityClass(_ name: String) -> Bool {
        PriorityClassRules.systemClasses[name] != nil
    }
}
