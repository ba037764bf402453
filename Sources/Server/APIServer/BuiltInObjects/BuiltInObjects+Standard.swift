import Kubernetes
import Wire

extension BuiltInObjects {
    /// The priority classes of Kubernetes' system components.
    package static var priorityClasses: [Message] { BuiltInObject.priorityClasses.map(\.object) }

    /// The namespaces, priority classes, roles, bindings and the scheduling policy that a cluster starts with.
    package static func standard(_ optionalAPIs: OptionalAPIs) -> [Message] {
        let all: [BuiltInObject] =
            BuiltInObject.namespaces + BuiltInObject.priorityClasses + [BuiltInObject.schedulingPolicy]
            + BuiltInObject.roles(optionalAPIs, simulatedNodes: "") + BuiltInObject.joinRoles
        return all.map(\.object)
    }
}
