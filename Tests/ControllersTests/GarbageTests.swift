import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Garbage")
struct GarbageTests {
    @Test(arguments: try Case.load("garbage"))
    func isTold(_ example: Case) {
        var script = GarbageScript()
        #expect(script.play(example.script) == example.expected)
    }

    @Test("Deleted owners are kept while they are recent or have dependents")
    func deletedOwners() {
        var deleted = DeletedOwners()
        let count = 5 * DeletedOwners.recentMin
        for number in 0..<count { deleted.insert("\(number)", CoreV1.ConfigMap.messageType) { $0 == "7" } }
        let kept = (0..<count).filter { deleted["\($0)"] != nil }
        #expect(kept == [7] + Array(3 * DeletedOwners.recentMin..<count))
    }

    @Test("is not read again while its metadata stay as they are")
    func marks() throws {
        var lease = CoordinationV1.Lease {
            $0.metadata.name = "n1"
            $0.metadata.uid = "u1"
            $0.metadata.managedFields = [MetaV1.ManagedFieldsEntry { $0.manager = "kubelet" }]
        }
        func mark(_ revision: UInt64) throws -> MetadataMark {
            lease.metadata.resourceVersion = "\(revision)"
            return try #require(MetadataMark(try StoredObject(lease.tree).stored))
        }
        let type = CoordinationV1.Lease.messageType
        var graph = OwnerGraph()
        let first = try mark(1)
        let isKnown = graph.touch(type, first, at: ResourceVersion(1))
        _ = graph.put(type, lease.metadata, first)
        // More than 127 bytes of managed fields have a longer length before them.
        lease.spec.holderIdentity = "n1"
        lease.metadata.managedFields[0].manager = String(repeating: "k", count: 200)
        let isSame = graph.touch(type, try mark(2), at: ResourceVersion(2))
        #expect(!isKnown && isSame)
        #expect(graph.node("u1")?.resourceVersion == ResourceVersion(2))
        lease.metadata.finalizers = ["example.com/wait"]
        let isSameStill = graph.touch(type, try mark(3), at: ResourceVersion(3))
        #expect(!isSameStill)
    }

    @Test("of a cascade gets no other work until it is removed, or listed again", arguments: [false, true])
    func cascade(isListed: Bool) throws {
        let (jobs, pods) = (BatchV1.Job.messageType, CoreV1.Pod.messageType)
        var job = MetaV1.ObjectMeta { ($0.namespace, $0.name, $0.uid, $0.resourceVersion) = ("a", "j", "job", "1") }
        let pod = MetaV1.ObjectMeta {
            ($0.namespace, $0.name, $0.uid, $0.resourceVersion) = ("a", "p", "pod", "2")
            $0.ownerReferences = [
                MetaV1.OwnerReference { ($0.apiVersion, $0.kind, $0.name, $0.uid) = ("batch/v1", "Job", "j", "job") }
            ]
        }
        var graph = OwnerGraph()
        _ = graph.put(jobs, job)
        var tasks = graph.put(pods, pod)
        #expect(!tasks.contains(where: graph.mayNeedWork))
        let claims = [graph.claimCascade(from: "job"), graph.claimCascade(from: "job")]
        #expect(claims.map { $0?.pods.map(\.uid) } == [["pod"], nil])
        (job.resourceVersion, job.deletionTimestamp) = ("3", Timestamp(seconds: 1))
        job.finalizers = [OwnerGraph.Node.foreground]
        tasks = graph.put(jobs, job)
        #expect(tasks.count == 2 && !tasks.contains(where: graph.mayNeedWork))
        if isListed {
            graph.beginList(of: pods)
            #expect(graph.evaluate("pod") == .delete(.background))
        }
        _ = graph.remove("job") + graph.remove("pod")
        #expect(graph.isEmpty)
    }

    @Test("leaves nothing in the graph when it and its owner are deleted")
    func deleted() {
        var graph = OwnerGraph()
        let owner = MetaV1.ObjectMeta { $0.uid = "owner" }
        let dependent = MetaV1.ObjectMeta {
            $0.name = "dependent"
            $0.uid = "dependent"
            $0.ownerReferences = [MetaV1.OwnerReference { $0.uid = "owner" }]
        }
        for metadata in [owner, dependent] { _ = graph.put(CoreV1.ConfigMap.messageType, metadata) }
        #expect(!graph.isEmpty)
        for metadata in [owner, dependent] { _ = graph.remove(metadata.uid) }
        #expect(graph.isEmpty)
    }
}

extension StoredObject {
    /// As the server stores it: without its version.
    fileprivate var stored: StoredObject {
        get throws {
            var tree = try tree()
            tree.objectMeta.resourceVersion = ""
            return StoredObject(type, protobuf: ObjectCodec.bytes(tree), at: resourceVersion)
        }
    }
}

private struct GarbageScript {
    private var graph = OwnerGraph()
    private var revision = 0
    private let widgets = Definition.widgets.servedTypes

    mutating func play(_ script: [Line]) -> [String] {
        script.flatMap { line -> [String] in
            switch line.verb {
            case "object": return tell(graph.put(type(line), metadata(line)))
            case "gone": return tell(graph.remove(line.name))
            case "list":
                let type = CoreV1.ConfigMap.messageType
                graph.beginList(of: type)
                let tasks = line.list("of").flatMap { name in
                    graph.put(
                        type,
                        MetaV1.ObjectMeta {
                            $0.name = name
                            $0.uid = name
                        })
                }
                return tell(tasks + graph.endList(of: type))
            case "define": return tell(graph.setKind(widgets, "widgets.example.com"))
            case "undefine": return tell(graph.setKind([], "widgets.example.com"))
            case "unserved": return tell(graph.forget(widgets[0]))
            case "absent": graph.markAbsent(address(line.name, line), asked: graph.clock)
            case "judge":
                let existing = line.list("existing").map { address($0, line) }
                let verdict = graph.evaluate(line.name, existing: Set(existing))
                return ["\(line.name): \(describe(verdict))"]
            case "report":
                return graph.misplacedOwners(of: line.name).map { "\(line.name) names \($0.name)" }
            default: Issue.record("no such line: \(line.verb)")
            }
            return []
        }
    }

    /// Config maps are in namespaces, cluster roles in none.
    private func type(_ line: Line) -> MessageType {
        if line.says("widget") { return widgets[0] }
        return line.says("cluster-role")
            ? RbacV1.ClusterRole.messageType : CoreV1.ConfigMap.messageType
    }

    /// Where a config map is that has its name for its uid.
    private func address(_ name: String, _ line: Line) -> OwnerAddress {
        let reference = reference(name, kind: line["kind"])
        guard let address = OwnerAddress(reference, from: line["in"] ?? "default") else {
            preconditionFailure("\(name) is nowhere")
        }
        return address
    }

    private func reference(_ name: String, kind: String?) -> MetaV1.OwnerReference {
        MetaV1.OwnerReference {
            $0.apiVersion = kind == "Widget" ? "example.com/v1" : "v1"
            $0.kind = kind ?? "ConfigMap"
            $0.name = name
            $0.uid = name
        }
    }

    private mutating func metadata(_ line: Line) -> MetaV1.ObjectMeta {
        revision += 1
        return MetaV1.ObjectMeta {
            $0.name = line.name
            $0.namespace = line.says("cluster-role") ? "" : line["in"] ?? "default"
            $0.uid = line.name
            $0.resourceVersion = String(revision)
            if line.says("deleted") { $0.deletionTimestamp = Timestamp(seconds: 1) }
            if line.says("foreground") { $0.finalizers.append("foregroundDeletion") }
            if line.says("orphaning") { $0.finalizers.append("orphan") }
            $0.ownerReferences = (line.list("owners") + line.list("blocks")).map { owner in
                var reference = reference(owner, kind: line["kind"])
                reference.blockOwnerDeletion = line.list("blocks").contains(owner)
                return reference
            }
        }
    }

    private func tell(_ tasks: [OwnerGraph.Task]) -> [String] {
        tasks.map { task in
            switch task {
            case .examine(let uid): "examine \(uid)"
            case .orphan(let uid): "orphan \(uid)"
            }
        }
        .sorted()
    }

    private func describe(_ verdict: Verdict) -> String {
        switch verdict {
        case .leave: "leave"
        case .lookUp(let owners): "look up " + owners.map { "\($0.type.kind) \($0.key)" }.joined(separator: ", ")
        case .delete(let propagation): "delete \(propagation.rawValue)"
        case .forget(let owners): "forget \(owners.joined(separator: " "))"
        case .release: "release"
        case .examine(let uid): "examine \(uid)"
        }
    }
}
