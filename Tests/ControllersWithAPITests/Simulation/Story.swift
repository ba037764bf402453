import APIClient
import APIErrors
import Kubernetes
import Wire

@testable import Controllers

/// What a user does in one namespace, and expects of the controllers.
struct Story: Sendable {
    /// Acts, or returns false to be tried again in the next round.
    typealias Step = @Sendable (Scene) async throws -> Bool

    let namespace: String
    /// YAML documents, which are created in any order.
    let objects: [String]
    /// Writes that a webhook refuses forever.
    var refuses: @Sendable (Call) -> Bool = { _ in false }
    /// Resources that are in use throughout, so that no controller may delete one.
    var inUse: [String] = []
    let steps: [Step]

    func concerns(_ call: Call) -> Bool { call.address.namespace ?? namespace == namespace }
}

/// A story's access to the cluster.
struct Scene: Sendable {
    let api: RealAPI
    let namespace: String
    /// Ends the controllers. Others start in the next round.
    let stopControllers: @Sendable () async -> Void

    private func scope(of type: MessageType) -> String? { type.resource?.isNamespaced == true ? namespace : nil }

    func create(_ yaml: String) async throws {
        let object = try ObjectCodec.decode(Array(yaml.utf8), .yaml).object
        let address = ResourceAddress(object.type, namespace: scope(of: object.type))
        _ = try await api.admin.create(object, at: address, WriteOptions())
    }

    func all<Kind: MessageView>(_ kind: Kind.Type) async throws -> [Kind] {
        try await api.admin.list(kind, namespace: scope(of: Kind.messageType))
    }

    func running() async throws -> [CoreV1.Pod] {
        try await all(CoreV1.Pod.self).filter { $0.status.phase == "Running" && !$0.metadata.isBeingDeleted }
    }

    func patch(_ kind: (some MessageView).Type, _ name: String, _ json: String) async throws -> Bool {
        _ = try await api.admin.patch(
            kind, namespace: scope(of: kind.messageType), name: name, Patch(.merge, json: json))
        return true
    }

    func delete(_ kind: (some MessageView).Type, _ name: String) async throws -> Bool {
        let options = DeleteOptions(propagation: .background)
        try await api.admin.delete(kind, namespace: scope(of: kind.messageType), name: name, options)
        return true
    }
}
