import Authentication
import Authorization
import Kubernetes
import StoreCore
import Wire

extension Registry {
    /// Refuses writes that increase the size of a store over its quota. Leases are exempt, because they show which
    /// nodes and components are alive. Objects that are being deleted are exempt, so that their deletion can complete.
    /// Administrators have a ``QuotaReserve``.
    ///
    /// - Throws: ``StoreError/noSpace``, and errors of reads.
    func checkFitsFullStore(_ key: [UInt8], _ object: [UInt8], _ operation: Operation?) async throws(StoreError) {
        let collection = String(decoding: layout.collectionName(of: key) ?? [], as: UTF8.self)
        guard collection != "coordination.k8s.io/leases" else { return }
        let currentBytes = try storage.get(key)?.valueBytes
        let growth = object.count - (currentBytes ?? 0)
        guard growth > 0 else { return }
        do throws(ProtobufError) {
            if try ObjectHeader(object).isBeingDeleted { return }
        } catch {
            // Bytes without a valid header are not being deleted.
        }
        guard let operation, currentBytes != nil || Self.restrictingCollections.contains(collection),
            await mayUseReserve(operation),
            quotaReserve.spend(growth, from: .init(user: operation.caller.name, collection: collection))
        else { throw .noSpace }
    }

    /// Whether the caller is a cluster administrator, or one of the controllers that carry out its changes.
    private func mayUseReserve(_ operation: Operation) async -> Bool {
        let name = operation.caller.name
        if name == "system:kube-controller-manager" || name.hasPrefix("system:serviceaccount:kube-system:") {
            return true
        }
        let everything = Attributes(user: operation.caller, verb: "*", apiGroup: "*", apiVersion: "*", resource: "*")
        return await authorizer.decision(on: everything, under: policy.current, pausing: operation.slot).decision
            == .allow
    }

    /// The resources whose new objects can stop a client. A changed DaemonSet needs a ControllerRevision.
    private static let restrictingCollections: Set<String> = [
        "admissionregistration.k8s.io/validatingadmissionpolicies",
        "admissionregistration.k8s.io/validatingadmissionpolicybindings", "apps/controllerrevisions",
        "core/resourcequotas", "flowcontrol.apiserver.k8s.io/flowschemas",
        "flowcontrol.apiserver.k8s.io/prioritylevelconfigurations", "networking.k8s.io/networkpolicies",
    ]
}
