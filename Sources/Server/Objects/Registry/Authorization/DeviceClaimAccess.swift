import APIErrors
import Authentication
import Authorization
import Kubernetes
import Validation
import Wire

/// Who may use devices that others hold, and who may say which devices a claim has.
///
/// - Source: Kubernetes' `pkg/registry/resource/utils.go`, including the messages.
struct DeviceClaimAccess {
    private static let adminLabel = "resource.kubernetes.io/admin-access"

    let registry: Registry
    let operation: Operation

    /// Returns why the caller may not write this object, as errors of its fields. Empty for other kinds.
    func errors(in new: Message, replacing old: Message?) throws(APIError) -> [FieldError] {
        if new.type === ResourceV1.ResourceClaim.messageType {
            let claim = ResourceV1.ResourceClaim(unchecked: new)
            guard let old else { return try errors(in: claim.spec.devices.requests) }
            guard operation.subresource?.name == "status" else { return [] }
            return try errors(in: claim.status, replacing: ResourceV1.ResourceClaim(unchecked: old).status)
        }
        guard old == nil, new.type === ResourceV1.ResourceClaimTemplate.messageType else { return [] }
        return try errors(in: ResourceV1.ResourceClaimTemplate(unchecked: new).spec.spec.devices.requests)
    }

    // MARK: Admin access

    private func errors(in requests: [ResourceV1.DeviceRequest]) throws(APIError) -> [FieldError] {
        guard let index = requests.firstIndex(where: { $0.exactly?.adminAccess == true }) else { return [] }
        return try adminErrors("spec.devices.requests[\(index)].adminAccess")
    }

    private func adminErrors(_ field: String) throws(APIError) -> [FieldError] {
        let namespace: CoreV1.Namespace? = try registry.find(namespace: nil, name: operation.namespace ?? "")
        guard namespace?.metadata.labels[Self.adminLabel] != "true" else { return [] }
        return [
            FieldError(
                .forbidden, field: field,
                detail:
                    "admin access to devices requires the `\(Self.adminLabel): true` label on the containing namespace")
        ]
    }

    // MARK: Status

    private func errors(
        in new: ResourceV1.ResourceClaimStatus, replacing old: ResourceV1.ResourceClaimStatus
    ) throws(APIError) -> [FieldError] {
        var errors: [FieldError] = []
        let (results, before) = (new.allocation?.devices.results ?? [], old.allocation?.devices.results ?? [])
        if !before.contains(where: { $0.adminAccess == true }),
            let index = results.firstIndex(where: { $0.adminAccess == true })
        {
            errors += try adminErrors("status.allocation.devices.results[\(index)].adminAccess")
        }
        let features = registry.resources.current.optionalAPIs.features
        guard features.has(.draResourceClaimGranularStatusAuthorization) else { return errors }
        if new.allocation != old.allocation || new.reservedFor != old.reservedFor { errors += bindingErrors() }
        if let allocation = new.allocation { errors += driverErrors(new.devices, old.devices, allocation) }
        return errors
    }

    /// Whether the caller allocates devices, as the scheduler does.
    var mayAllocate: Bool { refusal("update", "binding") == nil }

    private func bindingErrors() -> [FieldError] {
        let verb = operation.verb.rawValue
        guard let refusal = refusal(verb, "binding") else { return [] }
        return [
            FieldError(
                .forbidden, field: "status.allocation",
                detail: "changing status.allocation or status.reservedFor requires "
                    + "resource=\"resourceclaims/binding\", verb=\"\(verb)\" permission: \(refusal)")
        ]
    }

    /// A driver on the claim's node needs a weaker permission than one that reports for all nodes.
    private func driverErrors(
        _ new: [ResourceV1.AllocatedDeviceStatus], _ old: [ResourceV1.AllocatedDeviceStatus],
        _ allocation: ResourceV1.AllocationResult
    ) -> [FieldError] {
        let drivers = Set(Set(new).symmetricDifference(old).map(\.driver)).sorted()
        let isOnNode = allocation.onlyNode != nil && allocation.onlyNode == operation.caller.accountsNode
        let verbs = (isOnNode ? ["associated-node:"] : []) + ["arbitrary-node:"]
        let full = verbs.map { $0 + operation.verb.rawValue }
        return drivers.compactMap { driver in
            let refusals = full.map { refusal($0, "driver", name: driver, namespace: operation.namespace ?? "") }
            guard let first = refusals.first, let refusal = first, !refusals.contains(nil) else { return nil }
            return FieldError(
                .forbidden, field: "status.devices",
                detail: "changing status.devices requires resource=\"resourceclaims/driver\", "
                    + "verb=\"[\(full.joined(separator: " "))]\" permission: \(refusal)")
        }
    }

    /// Returns why the caller does not have a verb on a subresource that exists for authorization only; nil if it has.
    private func refusal(_ verb: String, _ subresource: String, name: String = "", namespace: String = "") -> String? {
        let asked = Attributes(
            user: operation.caller, verb: verb, apiGroup: operation.type.group, resource: operation.resource.name,
            subresource: subresource, namespace: namespace, name: name)
        let verdict = registry.authorizer.verdict(on: asked, under: registry.policy.current)
        return verdict.decision == .allow ? nil : asked.forbidden(reason: verdict.reason).message
    }
}

extension ResourceV1.AllocationResult {
    /// The node that the devices are on; nil if they are not on one alone.
    fileprivate var onlyNode: String? {
        guard let terms = nodeSelector?.nodeSelectorTerms, terms.count == 1, terms[0].matchExpressions.isEmpty,
            terms[0].matchFields.count == 1, let field = terms[0].matchFields.first, field.key == "metadata.name",
            field.operator == "In", field.values.count == 1
        else { return nil }
        return field.values[0]
    }
}

extension UserInfo {
    /// The node on which the pod of a service account runs, as its token says.
    fileprivate var accountsNode: String? {
        guard name.hasPrefix("system:serviceaccount:"), let nodes = extra[ExtraKey.nodeName], nodes.count == 1 else {
            return nil
        }
        return nodes[0]
    }
}
