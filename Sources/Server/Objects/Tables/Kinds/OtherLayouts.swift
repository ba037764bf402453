import Kubernetes
import Wire

extension TableLayout {
    static var otherLayouts: Entries { admissionLayouts + clusterLayouts }

    private static var clusterLayouts: Entries {
        [
            of(
                CoordinationV1.Lease.self,
                [
                    .name, .string("Holder") { $0.subject.spec.holderIdentity ?? "" }, .age,
                ]),
            of(
                SchedulingV1.PriorityClass.self,
                [
                    .name, .integer("Value") { $0.subject.value },
                    .boolean("Global-Default") { $0.subject.globalDefault }, .age,
                    .string("PreemptionPolicy") { $0.subject.preemptionPolicy ?? "" },
                ]),
            of(
                SchedulingV1alpha2.PodGroup.self,
                [
                    .name, .string("Policy") { $0.subject.spec.schedulingPolicy.gang == nil ? "Basic" : "Gang" },
                    .string("Workload") {
                        $0.subject.spec.podGroupTemplateRef?.workload?.workloadName ?? nothing
                    },
                    .string("Status") { $0.subject.state }, .age,
                ]),
            of(SchedulingV1alpha2.Workload.self, [.name, .age]),
            of(
                StoragemigrationV1beta1.StorageVersionMigration.self,
                [
                    .name,
                    .string("Resource") { row in
                        let resource = row.subject.spec.resource
                        return resource.resource + (resource.group.isEmpty ? "" : ".\(resource.group)")
                    },
                    .string("Status") { row in
                        row.subject.status.conditions.last { $0.isTrue }?.type ?? "Unknown"
                    },
                ]),
            of(
                NodeV1.RuntimeClass.self,
                [
                    .name, .string("Handler") { $0.subject.handler }, .age,
                ]),
            (
                FlowcontrolV1.FlowSchema.messageType,
                TableLayout(
                    FlowcontrolV1.FlowSchema.self,
                    [
                        .name,
                        .string("PriorityLevel") { $0.subject.spec.priorityLevelConfiguration.name },
                        .count("MatchingPrecedence") { $0.subject.spec.matchingPrecedence },
                        .string("DistinguisherMethod") {
                            $0.subject.spec.distinguisherMethod?.type ?? nothing
                        },
                        .age,
                        .string("MissingPL") { row in
                            row.subject.status.conditions.find("Dangling")?.status ?? "?"
                        },
                    ]
                ).ordered { (one: FlowcontrolV1.FlowSchema, other: FlowcontrolV1.FlowSchema) in
                    (one.spec.matchingPrecedence, one.metadata.name)
                        < (other.spec.matchingPrecedence, other.metadata.name)
                }
            ),
            of(
                FlowcontrolV1.PriorityLevelConfiguration.self,
                [
                    .name, .string("Type") { $0.subject.spec.type },
                    .count("NominalConcurrencyShares", orNothing: \.spec.limited?.nominalConcurrencyShares),
                    .count("Queues", orNothing: \.spec.queuing?.queues),
                    .count("HandSize", orNothing: \.spec.queuing?.handSize),
                    .count("QueueLengthLimit", orNothing: \.spec.queuing?.queueLengthLimit),
                    .age,
                ]),
            of(
                ResourceV1.ResourceClaim.self,
                [
                    .name, .string("State") { $0.subject.state }, .age,
                ]),
            of(ResourceV1.ResourceClaimTemplate.self, [.name, .age]),
            of(ResourceV1.DeviceClass.self, [.name, .age]),
            of(
                ResourceV1.ResourceSlice.self,
                [
                    .name,
                    .string("Node") { $0.subject.spec.nodeName ?? "" },
                    .string("Driver") { $0.subject.spec.driver },
                    .string("Pool") { $0.subject.spec.pool.name }, .age,
                ]),
            of(
                ApiregistrationV1.APIService.self,
                [
                    .name,
                    .string("Service") { row in
                        row.subject.spec.service.map { "\($0.namespace)/\($0.name)" } ?? "Local"
                    },
                    .string("Available") { $0.subject.availability }, .age,
                ]),
        ]
    }

    private static var admissionLayouts: Entries {
        [
            of(
                AdmissionregistrationV1.ValidatingWebhookConfiguration.self,
                [
                    .name, .integer("Webhooks") { $0.subject.webhooks.count }, .age,
                ]),
            of(
                AdmissionregistrationV1.MutatingWebhookConfiguration.self,
                [
                    .name, .integer("Webhooks") { $0.subject.webhooks.count }, .age,
                ]),
            of(
                AdmissionregistrationV1.ValidatingAdmissionPolicy.self,
                [
                    .name, .integer("Validations") { $0.subject.spec.validations.count },
                    .string("ParamKind") { $0.subject.spec.paramKind.shown }, .age,
                ]),
            of(
                AdmissionregistrationV1.ValidatingAdmissionPolicyBinding.self,
                [
                    .name, .string("PolicyName") { $0.subject.spec.policyName },
                    .string("ParamRef") { $0.subject.spec.paramRef.shown }, .age,
                ]),
            of(
                AdmissionregistrationV1.MutatingAdmissionPolicy.self,
                [
                    .name, .integer("Mutations") { $0.subject.spec.mutations.count },
                    .string("ParamKind") { $0.subject.spec.paramKind.shown }, .age,
                ]),
            of(
                AdmissionregistrationV1.MutatingAdmissionPolicyBinding.self,
                [
                    .name, .string("PolicyName") { $0.subject.spec.policyName },
                    .string("ParamRef") { $0.subject.spec.paramRef.shown }, .age,
                ]),
        ]
    }
}

extension FlowcontrolV1.PriorityLevelConfigurationSpec {
    fileprivate var queuing: FlowcontrolV1.QueuingConfiguration? { limited?.limitResponse.queuing }
}

extension SchedulingV1alpha2.PodGroup {
    fileprivate var state: String {
        if let disruption = status.conditions.find("DisruptionTarget") {
            return disruption.reason
        }
        guard let placing = status.conditions.find("PodGroupScheduled") else {
            return "Pending"
        }
        return placing.isTrue ? "Scheduled" : "Unschedulable"
    }
}

extension ResourceV1.ResourceClaim {
    fileprivate var state: String {
        var states: [String] = []
        if metadata.isBeingDeleted { states.append("deleted") }
        if status.allocation == nil {
            if !metadata.isBeingDeleted { states.append("pending") }
        } else {
            states.append("allocated")
            if !status.reservedFor.isEmpty { states.append("reserved") }
        }
        return states.joined
    }
}

extension ApiregistrationV1.APIService {
    fileprivate var availability: String {
        guard let condition = status.conditions.find("Available") else {
            return unknown
        }
        return condition.isTrue ? "True" : "\(condition.status) (\(condition.reason))"
    }
}

extension AdmissionregistrationV1.ParamKind? {
    fileprivate var shown: String { map { "\($0.apiVersion)/\($0.kind)" } ?? unset }
}

extension AdmissionregistrationV1.ParamRef? {
    fileprivate var shown: String {
        guard let self else { return unset }
        if !self.name.isEmpty {
            return self.namespace.isEmpty ? "*/\(self.name)" : "\(self.namespace)/\(self.name)"
        }
        return self.selector.shown
    }
}
