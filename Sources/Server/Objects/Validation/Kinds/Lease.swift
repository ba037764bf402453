internal import Kubernetes
internal import Wire

enum LeaseRules {
    static let kinds = [
        KindRules(CoordinationV1.Lease.self) { lease in
            lease.traits = [.createdByUpdate, .updateNamesVersion]
            lease.checks = [
                checks(CoordinationV1.Lease.self, .each("spec")),
                checks(
                    CoordinationV1.LeaseSpec.self,
                    .above(0, "leaseDurationSeconds"), .atLeast(0, "leaseTransitions")),
            ]
        }
    ]
}
