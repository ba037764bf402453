import APIClient
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("What controllers of workloads share")
struct WorkloadTests {
    @Test("equal writes start slowly")
    func slowStart() {
        let batches = SlowStart.batches(of: 20, batchMax: 8)
        #expect(batches == [0..<1, 1..<3, 3..<7, 7..<15, 15..<20])
        #expect(SlowStart.batches(of: 0, batchMax: 8).isEmpty)
    }

    private func owner(_ name: String = "web") -> Message {
        AppsV1.ReplicaSet {
            $0.metadata.name = name
            $0.metadata.namespace = "default"
            $0.metadata.uid = "s1"
        }.tree
    }

    @Test("a pod has what its template says, and its owner")
    func template() {
        let template = CoreV1.PodTemplateSpec {
            $0.metadata.name = "ignored"
            $0.metadata.labels = ["app": "web"]
            $0.metadata.annotations = ["note": "x"]
            $0.metadata.finalizers = ["example.com/keep"]
            $0.spec.containers = [CoreV1.Container { $0.name = "main" }]
        }
        let pod = CoreV1.Pod(from: template, for: owner())
        let expected = CoreV1.Pod {
            $0.metadata = template.metadata
            $0.metadata.name = ""
            $0.metadata.generateName = "web-"
            $0.metadata.namespace = "default"
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner())]
            $0.spec = template.spec
        }
        #expect(pod == expected)
        let long = String(repeating: "a", count: 253)
        #expect(CoreV1.Pod(from: template, for: owner(long)).metadata.generateName == long)
    }

    @Test("a finalizer comes with adoption and goes with release")
    func finalizer() {
        let orphan = CoreV1.Pod { $0.metadata.labels = ["app": "web"] }
        let stray = CoreV1.Pod {
            $0.metadata.ownerReferences = [MetaV1.OwnerReference(controller: owner())]
            $0.metadata.finalizers = ["example.com/mine", "example.com/owned"]
        }
        let claim = Claim(
            of: owner(), selector: LabelSelector(["app": "web"]), controlled: [stray],
            orphans: [orphan], finalizer: "example.com/owned")
        #expect(claim.owned.map(\.metadata.finalizers) == [["example.com/owned"]])
        let patches = claim.writes.map { write in
            guard case .setOwners(let object) = write else { return ["?"] }
            return object.objectMeta.finalizers
        }
        #expect(patches == [["example.com/mine"], ["example.com/owned"]])
    }

    @Test("without neighbors and costs, pods are ranked by state, restarts and exact age")
    func ranking() {
        func pod(_ name: String, age: Int64, _ fill: (inout CoreV1.Pod) -> Void = { _ in }) -> CoreV1.Pod {
            CoreV1.Pod {
                $0.metadata.name = name
                $0.metadata.creationTimestamp = Timestamp(seconds: 1_000_000 - age)
                $0.spec.nodeName = "n1"
                $0.status.phase = "Running"
                fill(&$0)
            }
        }
        let pods = [
            pod("older", age: 1001), pod("old", age: 1000),
            pod("sidecar-restarted", age: 2000) {
                $0.spec.initContainers = [
                    CoreV1.Container {
                        $0.name = "s"; $0.restartPolicy = "Always"
                    }
                ]
                $0.status.initContainerStatuses = [
                    CoreV1.ContainerStatus {
                        $0.name = "s"; $0.restartCount = 1
                    }
                ]
            },
            pod("unscheduled", age: 5000) { $0.spec.nodeName = "" },
        ]
        let order = PodRanking(active: pods).first(4).map(\.metadata.name)
        #expect(order == ["unscheduled", "sidecar-restarted", "old", "older"])
    }
}
