import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

@testable import Controllers

/// What a user does in one namespace, and expects of the controllers.
struct Story: Sendable {
    let namespace: String
    /// YAML documents, which are created in any order.
    let objects: [String]
    /// Writes that are refused until the story ends its obstacle.
    var refuses: @Sendable (Call) -> Bool = { _ in false }
    /// What admission does to the controllers' objects until then.
    var alters: @Sendable (inout Message) -> Void = { _ in }
    /// Resources that are in use throughout, so that no controller may delete one.
    var inUse: [String] = []
    let steps: [Step]

    func concerns(_ call: Call) -> Bool { call.address.namespace ?? namespace == namespace }
}

struct Step: Sendable {
    /// The least counts from the end of the step before, and the most from then or from the last fault.
    let seconds: ClosedRange<Int>
    /// Acts, or returns false to be tried again in the next round.
    let run: @Sendable (Scene) async throws -> Bool

    /// The default is enough for the machines to replace some pods one after another.
    init(seconds: ClosedRange<Int> = 0...90, _ run: @escaping @Sendable (Scene) async throws -> Bool) {
        self.seconds = seconds
        self.run = run
    }

    static func act(_ action: @escaping @Sendable (Scene) async throws -> Void) -> Step {
        Step {
            try await action($0)
            return true
        }
    }

    /// What the controllers do on their own once nothing is in their way.
    static func soon(_ run: @escaping @Sendable (Scene) async throws -> Bool) -> Step { Step(seconds: 0...15, run) }

    static func pause(seconds: Int) -> Step { Step(seconds: 0...seconds) { $0.stepAge >= .seconds(seconds) } }

    static let endObstacle = act { scene in scene.world.state.withLock { _ = $0.unhindered.insert(scene.namespace) } }
}

/// A story's access to the cluster.
struct Scene: Sendable {
    let api: RealAPI
    let world: World
    let namespace: String
    let stepAge: Duration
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
