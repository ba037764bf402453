import Kubernetes
import Wire

/// The changes that end plans and recipes: those of objects that decide how other objects are served
/// and admitted. ``WatchHub/generation`` counts them.
enum ConfigurationGeneration {
    private enum Changes {
        case all
        /// A write that needs the object cannot have succeeded before it existed.
        case afterCreation
        /// Only the existence of the object matters.
        case creationAndDeletion
    }

    private static let kinds: [MessageType: Changes] = [
        CoreV1.Namespace.messageType: .afterCreation,
        CoreV1.ServiceAccount.messageType: .afterCreation,
        CoreV1.ResourceQuota.messageType: .creationAndDeletion,
        CoreV1.LimitRange.messageType: .all,
        SchedulingV1.PriorityClass.messageType: .all,
        NodeV1.RuntimeClass.messageType: .all,
        ApiextensionsV1.CustomResourceDefinition.messageType: .all,
        ApiregistrationV1.APIService.messageType: .all,
        AdmissionregistrationV1.MutatingWebhookConfiguration.messageType: .all,
        AdmissionregistrationV1.ValidatingWebhookConfiguration.messageType: .all,
        AdmissionregistrationV1.MutatingAdmissionPolicy.messageType: .all,
        AdmissionregistrationV1.MutatingAdmissionPolicyBinding.messageType: .all,
        AdmissionregistrationV1.ValidatingAdmissionPolicy.messageType: .all,
        AdmissionregistrationV1.ValidatingAdmissionPolicyBinding.messageType: .all,
    ]

    /// Whether a recipe may depend on an object of a kind that it has read.
    static func covers(_ type: MessageType) -> Bool { kinds[type].map { $0 != .creationAndDeletion } ?? false }

    static func counts(_ type: MessageType) -> Bool { kinds[type] != nil }

    /// Whether a new object of a resource also applies to objects that do not refer to it, including its own kind.
    static func isRule(group: String, resource: String) -> Bool {
        kinds.contains { $0.value != .afterCreation && $0.key.group == group && $0.key.resource?.name == resource }
    }

    /// - Parameter events: Of one kind.
    static func isEnded(by events: [ObjectEvent]) -> Bool {
        switch events.first.flatMap({ kinds[$0.type] }) {
        case nil: false
        case .all: true
        case .afterCreation: events.contains { $0.previous != nil }
        case .creationAndDeletion: events.contains { $0.previous == nil || $0.object == nil }
        }
    }
}
