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
    {
        let text = """
            apiVersion: v1
            kind: Pod
            metadata:
              annotations: {\(annotations)}
              ownerReferences: [{apiVersion: apps/v1, kind: \(owner), name: web, uid: web, controller: true}]
            spec: {\(spec)}
            """
        let pod = CoreV1.Pod(unchecked: try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object)
        return PodDescription(pod).mobility.anchor
    }

    @Test func itsController() throws {
        #expect(try anchor() == nil)
        #expect(try anchor(owner: "DaemonSet") == .daemonSet)
        #expect(try anchor(owner: "Node") == .staticPod)
        #expect(try anchor("kubernetes.io/config.mirror: abc") == .staticPod)
        #expect(try anchor(owner: "Job", spec: "restartPolicy: Never") == nil)
        #expect(try anchor(owner: "Workflow", spec: "restartPolicy: Never") == .runsOnce)
        #expect(try anchor(owner: "CloneSet", spec: "restartPolicy: Always") == nil)
    }

    @Test(arguments: [
        "\(safeToEvict): 'false'", "karpenter.sh/do-not-disrupt: 'true'", "karpenter.sh/do-not-disrupt: 30m",
        "karpenter.sh/do-not-evict: 'true'", "descheduler.alpha.kubernetes.io/prefer-no-eviction: ''",
        "\(safeToEvict): 'true', karpenter.sh/do-not-disrupt: 'true'",
    ])
    func anAnnotation(_ annotation: String) throws { #expect(try anchor(annotation) == .optedOut) }

    @Test func localData() throws {
        #expect(try anchor(spec: Self.scratch) == .localData)
        #expect(try anchor(spec: "volumes: [{name: logs, hostPath: {path: /var/log}}]") == .localData)
        #expect(
            try anchor(spec: "volumes: [{name: shm, emptyDir: {medium: Memory}}, {name: c, configMap: {name: c}}]")
                == nil)
        #expect(try anchor("\(Self.safeToEvict): 'true'", spec: Self.scratch) == nil)
        #expect(try anchor("\(Self.safeToEvict)-local-volumes: 'logs,scratch'", spec: Self.scratch) == nil)
        #expect(try anchor("\(Self.safeToEvict)-local-volumes: logs", spec: Self.scratch) == .localData)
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
