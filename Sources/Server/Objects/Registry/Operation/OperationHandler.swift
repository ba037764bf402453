import Kubernetes
import Wire

/// What executes the operations on a resource or a subresource.
package enum OperationHandler: Equatable {
    /// The registry, which has the objects.
    case registry(Registry.Action)
    /// Computes the usage of pods or nodes: the API metrics.k8s.io.
    case resourceMetrics
    /// Evaluates a review of identity or access, which is not stored.
    case review
    /// Asks the scheduler.
    case placement, simulation
    /// Connects the client with a node or a pod: `kubectl logs`, `exec`, `attach`, `port-forward`, and `proxy`.
    case connection

    /// - Parameter subresource: Nil for the objects themselves.
    package init(_ type: MessageType, _ subresource: Resource.Subresource?) {
        guard let subresource else {
            self = Self.ofTypes[type] ?? .registry(.objects)
            return
        }
        self =
            switch subresource.name {
            // Parts of the object.
            case "status", "finalize", "approval", "ephemeralcontainers", "resize": .registry(.objects)
            case "scale": .registry(.scale)
            case "binding": .registry(.binding)
            case "eviction": .registry(.eviction)
            case "token": .registry(.token)
            default: .connection
            }
    }

    /// The kinds whose objects are not stored.
    private static let ofTypes: [MessageType: OperationHandler] = [
        CoreV1.Binding.messageType: .registry(.binding),
        AuthenticationV1.TokenReview.messageType: .review,
        AuthenticationV1.SelfSubjectReview.messageType: .review,
        AuthorizationV1.SelfSubjectAccessReview.messageType: .review,
        AuthorizationV1.SubjectAccessReview.messageType: .review,
        AuthorizationV1.LocalSubjectAccessReview.messageType: .review,
        AuthorizationV1.SelfSubjectRulesReview.messageType: .review,
        MartletSchedulingV1.PodPlacement.messageType: .placement,
        MartletSchedulingV1.SchedulingSimulation.messageType: .simulation,
        MetricsV1beta1.PodMetrics.messageType: .resourceMetrics,
        MetricsV1beta1.NodeMetrics.messageType: .resourceMetrics,
    ]
}

extension Registry {
    /// What an operation does to objects.
    package enum Action {
        /// What its verb says.
        case objects
        /// Reads or sets the number of replicas.
        case scale
        /// Binds a pod to a node.
        case binding
        /// Deletes a pod, if its disruption budget allows it.
        case eviction
        /// Issues a token for a service account.
        case token
    }
}
