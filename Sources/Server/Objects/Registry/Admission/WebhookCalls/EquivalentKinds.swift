import APIErrors
import Kubernetes
import Wire

// An object can be served in several groups or versions. A webhook receives it in one that it supports.

extension ResourceCatalog {
    /// The other kinds in which a resource's objects are served.
    func equivalents(of type: MessageType) -> [MessageType] {
        guard type.isCustom, let resource = type.resource else { return Conversion.equivalents(of: type) }
        let entry = entry(collection: "\(type.group)/\(resource.name)")
        return entry?.definitions.map(\.type).filter { $0.version != type.version } ?? []
    }
}

extension AdmissionRequest {
    /// Converts an object of the request, or the body of a subresource, to another version of the resource.
    func converted(_ tree: Message, to type: MessageType) async throws(APIError) -> Message {
        if origin.isScale { return try Registry.scale(of: tree, operation).tree }
        guard let kind = operation.definition?.custom, tree.type.isCustom else {
            return Conversion.served(tree, as: type)
        }
        return try await registry.convert(tree, to: type, of: kind)
    }

    /// Converts an object that a webhook returned back to the version of the request.
    func restored(_ tree: Message, from type: MessageType) async throws(APIError) -> Message {
        guard tree.type !== object.type else { return tree }
        if origin.isScale {
            return try registry.scaled(object, AutoscalingV1.Scale(unchecked: tree), operation)
        }
        guard let kind = operation.definition?.custom, tree.type.isCustom else {
            return Conversion(of: type)?.stored(tree) ?? tree
        }
        return try await registry.convert(tree, to: object.type, of: kind)
    }
}

extension Conversion {
    private static let pairs = [Conversion.events, .autoscalers].map { [$0.served, $0.stored] }

    /// The built-in kinds that serve the same objects in another group or version.
    fileprivate static func equivalents(of type: MessageType) -> [MessageType] {
        pairs.first { $0.contains(type) }?.filter { $0 !== type } ?? []
    }

    /// Converts a stored object to the form that clients of `type` receive.
    fileprivate static func served(_ tree: Message, as type: MessageType) -> Message {
        tree.type === type ? tree : Conversion(of: type)?.served(tree) ?? tree
    }
}
