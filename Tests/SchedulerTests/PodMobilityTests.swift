@testable import Controllers
import Kubernetes
@testable import Scheduler
import SchedulerEngine
import Testing
import Wire

@Suite("What keeps a pod on its node")
struct PodMobilityTests {
    static let safeToEvict = "cluster-autoscaler.kubernetes.io/safe-to-evict"
    private static let scratch = "volumes: [{name: scratch, emptyDir: {}}]"

    private func anchor(owner: String = "ReplicaSet", _ annotations: String = "", spec: String = "") throws
        -> PodMobility.Anchor?
    { try mobility(owner: owner, annotations, spec: spec).anchor }

    private func mobility(
        owner: String? = "ReplicaSet", _ annotations: String = "", spec: String = "", status: String = ""
    ) throws
        -> PodMobility
    {
        let reference: String? = owner.map {
            "{apiVersion: apps/v1, kind: \($0), name: web, uid: web, controller: true}"
        }
        let text = """
            apiVersion: v1
            kind: Pod
            metadata:
              annotations: {\(annotations)}
              ownerReferences: [\(reference ?? "")]
            spec: {\(spec)}
            status: {startTime: "1970-01-01T00:01:00Z", \(status)}
            """
        let pod = CoreV1.Pod(unchecked: try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object)
        let described = PodDescription(pod)
        #expect(described.keepsNodeInUse == pod.keepsNodeInUse, "plans and scale-downs free the same nodes")
        return described.mobility
    }

    @Test func itsController() throws {
        #expect(try anchor() == nil)
        #expect(try anchor(owner: "DaemonSet") == .daemonSet)
        #expect(try anchor("cluster-autoscaler.kubernetes.io/daemonset-pod: 'true'") == .daemonSet)
        #expect(try anchor(owner: "Node") == .staticPod)
        #expect(try anchor("kubernetes.io/config.mirror: abc") == .staticPod)
        #expect(try anchor(owner: "Job", spec: "restartPolicy: Never") == nil)
        #expect(try anchor(owner: "Workflow", spec: "restartPolicy: Never") == .runsOnce)
        #expect(try anchor(owner: "CloneSet", spec: "restartPolicy: Always") == nil)
    }

    @Test(arguments: [
        "\(safeToEvict): 'false'", "karpenter.sh/do-not-disrupt: 'true'", "karpenter.sh/do-not-disrupt: always",
        "karpenter.sh/do-not-evict: 'true'", "descheduler.alpha.kubernetes.io/prefer-no-eviction: 'false'",
        "\(safeToEvict): 'true', karpenter.sh/do-not-disrupt: 'true'",
    ])
    func anAnnotation(_ annotation: String) throws { #expect(try anchor(annotation) == .optedOut) }

    @Test(arguments: ["containerStatuses", "initContainerStatuses"]) func theLateStartOfAContainer(list: String) throws
    {
        let status = "\(list): [{state: {running: {startedAt: '1970-01-01T01:00:00Z'}}}]"
        #expect(try mobility(spec: "nodeName: one", status: status).runningSinceSeconds == 3600)
        #expect(
            try mobility(spec: "nodeName: one", status: "phase: Pending, " + status).runningSinceSeconds
                == (list == "containerStatuses" ? 3600 : Int64.max))
    }

    @Test func aProtectionThatExpires() throws {
        let timed: PodMobility = try mobility("karpenter.sh/do-not-disrupt: 30m")
        #expect(timed.anchor == nil && timed.protectedUntilSeconds == 1860)
        #expect(try mobility(owner: "DaemonSet", "karpenter.sh/do-not-disrupt: 'true'").protectedUntilSeconds == .max)
    }

    @Test func localData() throws {
        #expect(try mobility(spec: Self.scratch).emptyDirs == ["scratch"])
        #expect(try mobility(spec: "volumes: [{name: logs, hostPath: {path: /var/log}}]").localVolumes == ["logs"])
        #expect(
            try mobility(spec: "volumes: [{name: shm, emptyDir: {medium: Memory}}, {name: c, configMap: {name: c}}]")
                == mobility())
        #expect(try mobility("\(Self.safeToEvict): 'true'", spec: Self.scratch).emptyDirs == [])
        #expect(try mobility("\(Self.safeToEvict)-local-volumes: 'logs,scratch'", spec: Self.scratch).emptyDirs == [])
        #expect(try mobility("\(Self.safeToEvict)-local-volumes: logs", spec: Self.scratch).emptyDirs == ["scratch"])
    }

    @Test func aClaimThatIsNotItsOwn() throws {
        #expect(try anchor(spec: "resourceClaims: [{name: gpu, resourceClaimName: shared}]") == .pinned)
        #expect(try anchor(spec: "resourceClaims: [{name: gpu, resourceClaimTemplateName: own}]") == nil)
    }

    @Test(arguments: ["cluster-autoscaler.kubernetes.io/scale-down-disabled", "karpenter.sh/do-not-disrupt"])
    func anAnnotationOfItsNode(_ key: String) {
        #expect(NodeDescription(CoreV1.Node { $0.metadata.annotations = [key: "true"] }).isOptedOut)
        #expect(!NodeDescription(CoreV1.Node { $0.metadata.annotations = [key: "false"] }).isOptedOut)
    }
}
