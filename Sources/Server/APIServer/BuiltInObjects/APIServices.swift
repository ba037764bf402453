import Kubernetes
import Wire

extension BuiltInObject {
    /// An APIService for each group version that this server serves, except the group of APIServices and the one of
    /// metrics, whose APIService is left for a metrics server to create.
    ///
    /// - Parameters:
    ///   - optionalAPIs: The parts of the API that are switched on.
    ///   - now: Returns the time for the condition of a new APIService.
    static func apiServices(
        _ optionalAPIs: OptionalAPIs, now: @escaping @Sendable () -> Timestamp
    ) -> [BuiltInObject] {
        let served = Set(
            optionalAPIs.resourceTypes.map { GroupVersion(group: $0.group, version: $0.version) }
                .filter { !unregistered.contains($0.group) })
        return served.sorted { $0.name < $1.name }.map { served in
            let spec = ApiregistrationV1.APIServiceSpec {
                $0.group = served.group
                $0.version = served.version
                $0.groupPriorityMinimum = served.priority
                $0.versionPriority = served.versionPriority
            }
            let available = ApiregistrationV1.APIServiceCondition {
                $0.type = "Available"
                $0.status = "True"
                $0.reason = "Local"
                $0.message = "Local APIServices are always available"
            }
            return BuiltInObject(
                ApiregistrationV1.APIService {
                    $0.metadata.name = served.name
                    $0.metadata.labels = [managed: "onstart"]
                    $0.spec = spec
                },
                revise: { if $0.metadata.labels[managed] != nil { $0.spec = spec } },
                reviseStatus: { stored in
                    guard stored.spec.service == nil,
                        !stored.status.conditions.contains(where: { $0.type == "Available" })
                    else { return }
                    var condition = available
                    condition.lastTransitionTime = Timestamp(seconds: now().seconds)
                    stored.status.conditions.append(condition)
                })
        }
    }

    /// The names of the APIServices for versions that are switched off.
    static func namesOfOtherAPIServices(_ optionalAPIs: OptionalAPIs) -> [String] {
        func names(_ types: [MessageType]) -> Set<String> {
            Set(types.map { GroupVersion(group: $0.group, version: $0.version).name })
        }
        return names(Schema.resourceTypes).subtracting(names(optionalAPIs.resourceTypes)).sorted()
    }

    private static let unregistered = [
        ApiregistrationV1.APIService.messageType.group, MetricsV1beta1.PodMetrics.messageType.group,
    ]

    /// An APIService without this label is managed by another client.
    static let managed = "kube-aggregator.kubernetes.io/automanaged"

    private struct GroupVersion: Hashable {
        let group: String
        let version: String

        var name: String { "\(version).\(group)" }

        /// The order of groups in discovery, highest first.
        ///
        /// - Source: kube-apiserver's priorities of API versions.
        var priority: Int { Self.priorities[group] ?? 15_000 }
        private static let priorities = [
            "": 18_000, "apps": 17_800, "events.k8s.io": 17_750, "authentication.k8s.io": 17_700,
            "authorization.k8s.io": 17_600, "autoscaling": 17_500, "batch": 17_400,
            "certificates.k8s.io": 17_300, "networking.k8s.io": 17_200, "policy": 17_100,
            "rbac.authorization.k8s.io": 17_000, "storage.k8s.io": 16_800,
            "apiextensions.k8s.io": 16_700, "admissionregistration.k8s.io": 16_700,
            "scheduling.k8s.io": 16_600, "coordination.k8s.io": 16_500, "node.k8s.io": 16_300,
            "discovery.k8s.io": 16_200, "resource.k8s.io": 16_200,
            "flowcontrol.apiserver.k8s.io": 16_100,
        ]

        /// The order of a group's versions, highest first.
        var versionPriority: Int {
            switch (group, version) {
            case ("", _): 1
            case ("autoscaling", "v2"): 30
            case ("flowcontrol.apiserver.k8s.io", "v1"), ("resource.k8s.io", "v1"): 21
            default: version.contains("alpha") || version.contains("beta") ? 9 : 15
            }
        }
    }
}
