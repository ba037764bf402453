import APIErrors
import Kubernetes
import StoreCore
import Wire

/// Kinds that share stored objects with another kind: one object is stored, and served as both kinds.
///
/// - Source: Kubernetes stores events of the group events.k8s.io as those of the core group, and
///   autoscalers of autoscaling/v1 as those of autoscaling/v2.
package enum Conversion: Sendable {
    case events, autoscalers

    /// Nil for a type that is stored as it is served.
    package init?(of served: MessageType) {
        switch served {
        case EventsV1.Event.messageType: self = .events
        case AutoscalingV1.HorizontalPodAutoscaler.messageType: self = .autoscalers
        default: return nil
        }
    }

    /// The type that clients receive.
    var served: MessageType {
        switch self {
        case .events: EventsV1.Event.messageType
        case .autoscalers: AutoscalingV1.HorizontalPodAutoscaler.messageType
        }
    }

    /// The type in the store.
    var stored: MessageType {
        switch self {
        case .events: CoreV1.Event.messageType
        case .autoscalers: AutoscalingV2.HorizontalPodAutoscaler.messageType
        }
    }

    /// Converts an operation on the served type to one on the stored type.
    package func stored(_ operation: Operation) -> Operation {
        guard let resource = stored.resource else {
            preconditionFailure("proto/ serves no \(stored.name)")
        }
        var inner = operation
        inner.type = stored
        inner.resource = resource
        inner.conversion = self
        return inner
    }

    /// Converts an object to the stored type. Returns an object of that type unchanged.
    package func stored(_ tree: Message) -> Message {
        switch self {
        case .events: EventsV1.Event(tree).map { CoreV1.Event($0).tree } ?? tree
        case .autoscalers:
            AutoscalingV1.HorizontalPodAutoscaler(tree)
                .map { AutoscalingV2.HorizontalPodAutoscaler($0).tree } ?? tree
        }
    }

    /// Converts a stored object to the served type. Returns an object of that type unchanged.
    func served(_ tree: Message) -> Message {
        switch self {
        case .events: CoreV1.Event(tree).map { EventsV1.Event($0).tree } ?? tree
        case .autoscalers:
            AutoscalingV2.HorizontalPodAutoscaler(tree)
                .map { AutoscalingV1.HorizontalPodAutoscaler($0).tree } ?? tree
        }
    }

    /// Converts a stored object to the type whose rules validate it. Events have rules for each group; autoscalers have
    /// only those of the newer version.
    func validated(_ tree: Message) -> Message {
        switch self {
        case .events: served(tree)
        case .autoscalers: tree
        }
    }

    /// Converts a stored object to the served type.
    func served(_ object: EncodedObject) throws(APIError) -> EncodedObject {
        EncodedObject(served(try object.tree()), revision: object.revision)
    }

    /// Converts a change of a stored object to the served type.
    func served(_ event: ObjectEvent) throws(APIError) -> ObjectEvent {
        ObjectEvent(
            type: served, subject: event.subject, revision: event.revision, namespace: event.namespace,
            object: try served(event.object), previous: try served(event.previous))
    }

    private func served(_ bytes: [UInt8]?) throws(APIError) -> [UInt8]? {
        guard let bytes else { return nil }
        return try served(EncodedObject(type: stored, bytes: bytes, revision: .none)).bytes
    }
}
