import APIClient
import Kubernetes
import Testing
import Wire

@testable import SimulatedNodes

@Suite("The nodes whose pods a server simulates")
struct NodeOwnershipTests {
    let ownership = NodeOwnership()

    /// As every release registers it.
    private func registered(_ name: String) -> CoreV1.Node {
        var node = NodeLocation(0, NodeTemplate(), name: name).node(NodeTemplate(), now: Timestamp(seconds: 1))
        node.metadata.uid = name
        return node
    }

    private func created(_ name: String, isAnnotated: Bool, version: String = "") -> CoreV1.Node {
        CoreV1.Node {
            $0.metadata.name = name
            $0.metadata.uid = name
            $0.metadata.annotations[CoreV1.Node.simulatedAnnotation] = isAnnotated ? "true" : nil
            $0.status.nodeInfo.kubeletVersion = version
        }
    }

    private func list(_ nodes: CoreV1.Node...) {
        for node in nodes { ownership.notice(ObjectChange(old: nil, new: node.tree)) }
        ownership.completeList()
    }

    private func simulates(_ node: CoreV1.Node) -> Bool {
        ownership.simulatesPods(on: node, count: 2, namePrefix: "node-")
    }

    @Test("are those of its flags, and not those of martlet-nodes")
    func names() {
        let names: [String] = ["node-0", "node-1", "node-2", "node-3", "node-01", "load-1", "n"]
        #expect(names.filter { simulates(registered($0)) } == ["node-1", "node-2"])
    }

    @Test("include created nodes if every node is simulated")
    func adopted() {
        let added = created("added", isAnnotated: true, version: "v1.30.0")
        #expect(!simulates(added))
        list(registered("node-1"), added)
        #expect(simulates(added) && !ownership.hasRealNodes)
    }

    @Test("never include a node that has rewritten itself", arguments: ["", "v1.36.2"])
    func annotated(version: String) {
        let before = created("worker", isAnnotated: false, version: version)
        let after = created("worker", isAnnotated: true)
        list(before)
        ownership.notice(ObjectChange(old: before.tree, new: after.tree))
        #expect(!simulates(after))
        #expect(ownership.mayAdopt(after) == version.isEmpty)
    }

    @Test("do not include it after a restart either")
    func restart() {
        var own = registered("node-1")
        own.spec.taints = [CoreV1.Node.simulationTaint]
        let disguised = created("worker", isAnnotated: true)
        list(own, disguised)
        #expect(simulates(own) && !simulates(disguised))
    }

    @Test("do not include a real node that imitates one of them, until it is deleted")
    func imitation() {
        let real = created("node-1", isAnnotated: false, version: "v1.36.2")
        let imitation = registered("node-1")
        list(real)
        ownership.notice(ObjectChange(old: real.tree, new: imitation.tree))
        #expect(!simulates(imitation) && ownership.hasRealNodes)
        ownership.notice(ObjectChange(old: imitation.tree, new: nil))
        #expect(simulates(imitation) && !ownership.hasRealNodes)
    }
}
