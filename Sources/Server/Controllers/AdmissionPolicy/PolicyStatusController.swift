import APIClient
import APIErrors
import Kubernetes
import Wire

/// Writes warnings about the expressions of validating policies into their status.
public struct PolicyStatusController: Controller {
    public static let name = "validatingadmissionpolicy-status-controller"

    private let loop: ControllerLoop
    private let writer: Writer
    private let policies: Informer
    private let kinds: ServedKinds

    public init(_ context: ControllerContext) {
        loop = ControllerLoop(context)
        writer = Writer(context)
        policies = context.informers.informer(AdmissionPolicy.messageType)
        kinds = context.kinds
        loop.reconciles(policies)
    }

    public func run() async {
        await loop.run { key throws(APIError) in
            guard var policy = policies.view(AdmissionPolicy.self, key),
                policy.metadata.generation > policy.status.observedGeneration
            else { return nil }
            let warnings = try await check(policy).warnings(about: policy)
            policy.status.observedGeneration = policy.metadata.generation
            policy.status.typeChecking = AdmissionregistrationV1.TypeChecking { $0.expressionWarnings = warnings }
            try await writer.perform([.updatePart(policy.tree, "status")])
            return nil
        }
    }

    private func check(_ policy: AdmissionPolicy) async throws(APIError) -> PolicyTypeCheck {
        var check = PolicyTypeCheck(kinds: [])
        for resource in PolicyTypeCheck.resources(of: policy) {
            let type = try await kinds.describedType(
                group: resource.group, version: resource.version, resource: resource.name)
            if let type { check.kinds.append(type) }
        }
        if let parameter = policy.spec.paramKind, let type = kinds.type(parameter.apiVersion, parameter.kind),
            let resource = type.resource
        {
            check.parameter = try await kinds.describedType(
                group: type.group, version: type.version, resource: resource.name)
        }
        return check
    }
}
