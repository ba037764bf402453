import Kubernetes
import Wire

/// Fields that a request to an object or to one of its subresources can't change. Its manager does not become their
/// owner.
///
/// - Source: GetResetFields of Kubernetes' strategies.
enum IgnoredFields {
    static func of(_ type: MessageType, subresource: String?) -> FieldSet {
        switch (type, subresource) {
        case (CertificatesV1.CertificateSigningRequest.messageType, nil): specAndStatus
        case (CertificatesV1.CertificateSigningRequest.messageType, "status"): specAndConditions
        case (CertificatesV1.CertificateSigningRequest.messageType, "approval"): specAndCertificate
        case (CoreV1.Pod.messageType, "status"): ofPodStatus
        case (AppsV1.Deployment.messageType, "status"): ofDeploymentStatus
        case (_, nil) where type.resource?.subresources.contains(where: { $0.name == "status" }) ?? false: status
        case (_, "finalize"): status
        case (_, "status"): keepsMetadata(type) ? specAndMetadata : spec
        default: none
        }
    }

    /// Whether a write of the status can't change labels.
    private static func keepsMetadata(_ type: MessageType) -> Bool {
        type.isCustom || type === NetworkingV1.ServiceCIDR.messageType
            || [
                "admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io",
                "flowcontrol.apiserver.k8s.io", "resource.k8s.io", "storage.k8s.io",
            ].contains(type.group)
    }

    private static let none = FieldSet()
    private static let status = FieldSet(paths: [["status"]])
    private static let spec = FieldSet(paths: [["spec"]])
    private static let specAndStatus = FieldSet(paths: [["spec"], ["status"]])
    private static let specAndMetadata = FieldSet(paths: [["spec"], ["metadata"]])
    private static let specAndConditions = FieldSet(paths: [["spec"], ["status", "conditions"]])
    private static let specAndCertificate = FieldSet(paths: [["spec"], ["status", "certificate"]])
    private static let ofDeploymentStatus = FieldSet(paths: [["spec"], ["metadata", "labels"]])
    private static let ofPodStatus = FieldSet(
        paths: [["spec"], ["metadata", "deletionTimestamp"], ["metadata", "ownerReferences"]])
}
