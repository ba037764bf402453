import APIClient
import APIErrors
import Kubernetes
import Wire

extension BuiltInObject {
    /// The address range of services. A stored one only gets a second family.
    ///
    /// - Parameter now: Returns the time for the condition of a new range.
    static func serviceCIDR(
        _ range: ServiceRange, now: @escaping @Sendable () -> Timestamp
    ) -> BuiltInObject {
        let cidrs = range.cidrs
        return BuiltInObject(
            NetworkingV1.ServiceCIDR {
                $0.metadata.name = serviceCIDRName
                $0.spec.cidrs = cidrs
            },
            revise: { stored in
                if let old = ServiceRange(stored.spec.cidrs.joined(separator: ",")), range.extends(old) {
                    stored.spec.cidrs = cidrs
                }
            },
            reviseStatus: { stored in
                guard stored.spec.cidrs == cidrs, !stored.metadata.isBeingDeleted,
                    !stored.status.conditions.contains(where: { $0.type == "Ready" })
                else { return }
                stored.status.conditions.append(
                    MetaV1.Condition {
                        $0.type = "Ready"
                        $0.status = "True"
                        $0.lastTransitionTime = Timestamp(seconds: now().seconds)
                        $0.message = "Kubernetes default Service CIDR is ready"
                    })
            })
    }

    static let serviceCIDRName = "kubernetes"
}

extension ServiceRange {
    /// Returns the range of a cluster that has not stored one yet.
    ///
    /// Earlier versions did not store the range. They used a flag, or 10.0.0.0/24, at each start. The service
    /// `kubernetes` has the first address of the range, and all services have addresses within it.
    ///
    /// - Parameters:
    ///   - asked: The value of the flag, if it is set.
    ///   - services: All existing services.
    ///   - new: The range of a new cluster without the flag.
    static func ofCluster(
        asked: ServiceRange?, services: [CoreV1.Service], new: ServiceRange = .standard
    ) -> ServiceRange {
        let kubernetes = services.first {
            $0.metadata.namespace == KubernetesService.namespace
                && $0.metadata.name == KubernetesService.name
        }
        guard let first = kubernetes?.spec.clusterIP else { return asked ?? new }
        if let asked, asked.kubernetesService == first { return asked }
        let addresses = services.flatMap(\.spec.clusterIPs).filter { $0 != "None" }
        // Tries the default size first, then wider ranges, then narrower ones: the address of `kubernetes` may not be
        // the first of a wider range.
        let candidates = (Array((8...24).reversed()) + Array(25...30))
            .compactMap { ServiceRange("\(first)/\($0)") }
            .filter { $0.kubernetesService == first }
        return candidates.first { range in addresses.allSatisfy(range.contains) }
            ?? candidates.first ?? asked ?? .standard
    }
}
