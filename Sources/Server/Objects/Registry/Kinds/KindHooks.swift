import APIErrors
import Kubernetes
import StoreCore
import Wire

/// What one built-in kind adds to the steps that write and delete every object. Each hook does nothing by default.
///
/// Rules that need only the object are in the module Validation. Hooks can also use the registry and the request.
protocol KindHooks: Sendable {
    /// Returns the operation to execute in place of one whose body is not decoded yet; nil to keep it.
    func corrected(_ operation: Operation) -> Operation?

    /// Returns errors to report before the errors of the kind's rules.
    func errors(
        in object: Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> [FieldError]

    /// Returns warnings about a valid object, to follow the warnings of the kind's rules.
    func warnings(about object: Message) -> [Diagnostic]

    /// Gives an object values that no other object may have, just before it is stored.
    func reserve(
        for object: inout Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> Reservation?

    /// Returns the names of the values that a stored object has reserved.
    func claims(of object: Message) -> [String]

    /// Returns the effect of a deletion request; nil if it is the same as for other kinds.
    func deletion(of object: Message, _ options: DeletionParameters, now: Timestamp) -> DeletionStep?

    /// - Parameter asked: The seconds in the deletion request.
    func gracePeriod(of object: Message, asked: Int?, now: Timestamp) -> GracePeriod

    /// Whether an update removes an object that is being deleted and has no finalizers in its metadata; nil if the rule
    /// is the same as for other kinds.
    func isFinalized(_ object: Message) -> Bool?
}

/// Values that are held for an object while it is written.
struct Reservation: Sendable {
    /// The names of the values that are new for the object.
    let claims: [String]
    /// The revision at which the values were free.
    let seen: Revision
    /// Must be called when the write has succeeded or failed.
    let release: @Sendable () -> Void
}

extension MessageType {
    private static let hooksByKind: [MessageType: any KindHooks] = [
        ApiextensionsV1.CustomResourceDefinition.messageType: DefinitionHooks(),
        CoreV1.Namespace.messageType: NamespaceHooks(),
        CoreV1.Pod.messageType: PodHooks(),
        CoreV1.Secret.messageType: SecretHooks(),
        CoreV1.Service.messageType: ServiceHooks(),
        MartletSchedulingV1.SchedulingPolicy.messageType: SchedulingPolicyHooks(),
        ResourceV1.ResourceClaim.messageType: ResourceClaimHooks(),
        ResourceV1.ResourceClaimTemplate.messageType: ResourceClaimHooks(),
    ]

    /// Nil for most kinds.
    var hooks: (any KindHooks)? { Self.hooksByKind[self] }
}

extension KindHooks {
    func corrected(_ operation: Operation) -> Operation? { nil }

    func errors(
        in object: Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> [FieldError] { [] }

    func warnings(about object: Message) -> [Diagnostic] { [] }

    func reserve(
        for object: inout Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> Reservation? { nil }

    func claims(of object: Message) -> [String] { [] }

    func deletion(of object: Message, _ options: DeletionParameters, now: Timestamp) -> DeletionStep? { nil }

    func gracePeriod(of object: Message, asked: Int?, now: Timestamp) -> GracePeriod { .none }

    func isFinalized(_ object: Message) -> Bool? { nil }
}
