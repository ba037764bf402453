import Kubernetes
import Wire

/// What real nodes report about their pod network, and the objects that may not work on them.
package struct NodeSurvey: Sendable {
    var realNodes: [Value] = []
    /// Listed only if a node has the network of `martlet setup`.
    var policies: [Value] = []
    /// Listed only if a node is real.
    var volumes: [Value] = []
    /// The resources that could not be listed.
    var unread: [String] = []

    var nodesOfSetup: [Value] { realNodes.filter { $0.annotation(SetupAnnotations.podNetwork) != nil } }
}

extension NodeSurvey {
    init(_ client: MemberClient) async {
        var unread: [String] = []
        func list(_ prefix: String, _ resource: String, isWhole: Bool = false) async -> [Value] {
            let items: [Value]? = await client.list("\(prefix)/\(resource)", onlyMetadata: !isWhole)
            if items == nil { unread.append(resource) }
            return items ?? []
        }
        self.init()
        realNodes = await list("/api/v1", "nodes").filter { $0.annotation(CoreV1.Node.simulatedAnnotation) != "true" }
        if !nodesOfSetup.isEmpty { policies = await list("/apis/networking.k8s.io/v1", "networkpolicies") }
        if !realNodes.isEmpty { volumes = await list("/api/v1", "persistentvolumes", isWhole: true) }
        self.unread = unread
    }
}

extension Value {
    func annotation(_ key: String) -> String? { field("metadata").field("annotations").text(key) }
}
