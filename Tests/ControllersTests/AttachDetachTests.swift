import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("Volumes of CSI drivers")
struct AttachDetachTests {
    @Test(arguments: try Case.load("attach-detach"))
    func areAttached(_ example: Case) {
        #expect(NodeVolumesScript(example.script).answer() == example.expected)
    }

    @Test("are also attached if they were made for an in-tree plugin")
    func migrated() throws {
        var observed = ObservedNodeVolumes(name: "n1", node: CoreV1.Node(), now: Timestamp(seconds: 0))
        let volume = CoreV1.PersistentVolume {
            $0.metadata.name = "v"
            $0.spec.accessModes = ["ReadWriteOnce"]
            $0.spec.persistentVolumeSource.awsElasticBlockStore = CoreV1.AWSElasticBlockStoreVolumeSource {
                $0.volumeID = "aws://eu-west-1a/vol-1"
            }
        }
        observed.wanted = [ObservedNodeVolumes.Wanted(volume: volume)]
        let attachment = try created(by: observed)
        #expect(attachment.spec.attacher == "ebs.csi.aws.com")
        #expect(attachment.spec.source.persistentVolumeName == "v")
        // printf %s vol-1ebs.csi.aws.comn1 | sha256sum
        #expect(attachment.metadata.name == "csi-ddbfb4470da740e26d0871a8e7cbfaaea0fe241c682170c176b52f44abb4a3be")
        #expect(volume.nameOnNode == "kubernetes.io/csi/ebs.csi.aws.com^vol-1")
    }

    @Test("are also attached if pods name their disks themselves")
    func inline() throws {
        var observed = ObservedNodeVolumes(name: "n1", node: CoreV1.Node(), now: Timestamp(seconds: 0))
        let source = CoreV1.VolumeSource {
            $0.gcePersistentDisk = CoreV1.GCEPersistentDiskVolumeSource {
                ($0.pdName, $0.fsType, $0.readOnly) = ("data", "ext4", true)
            }
        }
        let disk = try #require(source.migrated(name: "d", inNamespace: "a"))
        observed.wanted = [ObservedNodeVolumes.Wanted(volume: disk, isInline: true)]
        let attachment = try created(by: observed)
        #expect(attachment.spec.attacher == "pd.csi.storage.gke.io")
        #expect(attachment.spec.source.persistentVolumeName == nil)
        let spec = try #require(attachment.spec.source.inlineVolumeSpec)
        let csi = try #require(spec.persistentVolumeSource.csi)
        #expect(csi.volumeHandle == "projects/UNSPECIFIED/zones/UNSPECIFIED/disks/data")
        #expect(csi.fsType == "ext4" && csi.readOnly && csi.volumeAttributes == ["partition": ""])
        #expect(spec.accessModes == ["ReadOnlyMany"] && spec.volumeMode == "Filesystem")
    }

    private func created(by observed: ObservedNodeVolumes) throws -> StorageV1.VolumeAttachment {
        guard case .create(let object, _)? = observed.plan().decision.writes.first else {
            Issue.record("nothing was created")
            return StorageV1.VolumeAttachment()
        }
        return try #require(StorageV1.VolumeAttachment(object))
    }

    @Test("are attached by names that drivers know from Kubernetes")
    func names() {
        let wanted = ObservedNodeVolumes.Wanted(volume: NodeVolumesScript.volume("v"))
        // printf %s handle-vdriver.example.comn1 | sha256sum
        #expect(
            wanted.attachmentName("n1") == "csi-4e36cbdc67ee483b9bf18a2122f2d499c87c076f8ca309cd1cf159c4c3a3aabb")
    }
}

private struct NodeVolumesScript {
    private var observed = ObservedNodeVolumes(name: "n1", now: Timestamp(seconds: 1_000_000))

    static func volume(_ name: String) -> CoreV1.PersistentVolume {
        CoreV1.PersistentVolume {
            $0.metadata.name = name
            $0.spec.accessModes = ["ReadWriteOnce"]
            $0.spec.persistentVolumeSource.csi = CoreV1.CSIPersistentVolumeSource {
                ($0.driver, $0.volumeHandle) = ("driver.example.com", "handle-\(name)")
            }
        }
    }

    private static func nameOnNode(_ volume: String) -> String { Self.volume(volume).nameOnNode ?? "" }

    init(_ lines: [Line]) {
        for line in lines {
            switch line.verb {
            case "node": observed.node = Self.node(line)
            case "volume": observed.wanted.append(Self.wanted(line))
            case "attachment": add(line)
            case "unresolved": observed.unresolved.append((Self.key(line.name), line["volume"]))
            case "no-forced-detach": observed.forcesDetach = false
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    private static func node(_ line: Line) -> CoreV1.Node {
        CoreV1.Node {
            $0.metadata.name = line.name
            $0.status.volumesAttached = line.list("attached").map { name in
                CoreV1.AttachedVolume { $0.name = nameOnNode(name) }
            }
            $0.status.volumesInUse = line.list("in-use").map(nameOnNode)
            $0.status.conditions = [
                CoreV1.NodeCondition { ($0.type, $0.status) = ("Ready", line.says("unready") ? "Unknown" : "True") }
            ]
            if line.says("out-of-service") {
                $0.spec.taints = [CoreV1.Taint { $0.key = "node.kubernetes.io/out-of-service" }]
            }
        }
    }

    private static func key(_ text: String) -> ObjectKey {
        let parts = text.split(separator: "/").map(String.init)
        return ObjectKey(namespace: parts[0], name: parts[1])
    }

    private static func wanted(_ line: Line) -> ObservedNodeVolumes.Wanted {
        var volume = volume(line.name)
        if let mode = line["mode"] { volume.spec.accessModes = [mode] }
        let pods = line.list("pod").map(key).map { pod in
            CoreV1.ObjectReference { ($0.namespace, $0.name) = (pod.namespace, pod.name) }
        }
        return ObservedNodeVolumes.Wanted(
            volume: volume, pods: pods, otherNodes: line.list("elsewhere"), otherPods: line.list("others").map(key))
    }

    private mutating func add(_ line: Line) {
        let volume = Self.volume(line.name)
        let own = ObservedNodeVolumes.Wanted(volume: volume).attachmentName("n1")
        let name = line.says("foreign") ? "of-somebody-else" : own
        let attachment = StorageV1.VolumeAttachment {
            $0.metadata.name = name
            $0.spec.source.persistentVolumeName = line.name
            if line.says("deleted") { $0.metadata.deletionTimestamp = observed.now }
            $0.status.attached = line.says("attached")
            if let error = line["error"] {
                $0.status.attachError = StorageV1.VolumeError { $0.message = error }
            }
        }
        observed.attachments.append((attachment, line.says("without-volume") ? nil : volume))
        if let seconds = line.int("unused") { observed.unusedSince[name] = observed.now - .seconds(seconds) }
    }

    func answer() -> [String] {
        let plan = observed.plan()
        let warnings = plan.warnings.values.joined().map { "warn \($0.reason) \($0.regarding.name): \($0.message)" }
        let again = plan.decision.requeueAfter.map { ["again \($0)"] } ?? []
        return plan.decision.writes.flattened.map(describe) + warnings + again
    }

    private func describe(_ write: Write) -> String {
        switch write {
        case .create(let object, _):
            guard let spec = StorageV1.VolumeAttachment(object)?.spec else { return "?" }
            return "create \(spec.nodeName) \(spec.source.persistentVolumeName ?? "-") \(spec.attacher)"
        case .delete(let object, _, _):
            return "delete \(StorageV1.VolumeAttachment(object)?.spec.source.persistentVolumeName ?? "?")"
        case .updatePart(let object, "status"):
            let names = CoreV1.Node(object)?.status.volumesAttached.map(\.name) ?? []
            return "attached " + (names.isEmpty ? "-" : names.joined(separator: ","))
        case .announce(let note): return "\(note.reason) \(note.regarding.name): \(note.message)"
        default: return "?"
        }
    }
}
