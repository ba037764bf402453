import Kubernetes
import Testing
import Wire

@Suite struct SharedRuleTests {
    private func pod(_ conditions: (String, String)...) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.status.conditions = conditions.map { type, status in
                CoreV1.PodCondition {
                    $0.type = type
                    $0.status = status
                }
            }
        }
    }

    @Test("the first condition of a type counts, unless any true one is asked for")
    func repeatedConditions() {
        let repeated = pod(("Initialized", "True"), ("Ready", "False"), ("Ready", "True"))
        #expect(!repeated.isReady)
        #expect(repeated.status.conditions.findTrue("Ready") != nil)
        #expect(pod(("Ready", "True")).isReady)
        #expect(!pod(("Ready", "Unknown")).isReady && !pod().isReady)
    }

    @Test("a pod has ended in two phases, whether or not it is being deleted")
    func endedPods() {
        let ended = ["", "Pending", "Running", "Succeeded", "Failed", "Unknown"].filter { phase in
            CoreV1.Pod {
                $0.status.phase = phase
                $0.metadata.deletionTimestamp = Timestamp(seconds: 1)
            }.hasEnded
        }
        #expect(ended == ["Succeeded", "Failed"])
    }

    @Test("the controller is the owner that says so")
    func controller() {
        var metadata = MetaV1.ObjectMeta()
        for (name, isController) in [("silent", nil), ("other", false), ("controller", true)] as [(String, Bool?)] {
            #expect(metadata.controllerReference == nil)
            metadata.ownerReferences.append(
                MetaV1.OwnerReference {
                    $0.name = name
                    $0.controller = isController
                })
        }
        #expect(metadata.controllerReference?.name == "controller")
    }

    @Test("a negative amount in a pod's status counts as none")
    func negativeAmounts() throws {
        var pod = pod(("PodResizePending", "True"))
        pod.status.conditions[0].reason = "Infeasible"
        pod.spec.containers = [CoreV1.Container { $0.resources.requests = ["memory": Quantity(1000)] }]
        let given = CoreV1.ResourceRequirements { $0.requests = ["memory": Quantity(-5000)] }
        pod.status.containerStatuses = [CoreV1.ContainerStatus { $0.resources = given }]
        #expect(PodAmounts(pod).requests == ["memory": .zero])
    }

    @Test("a number saturates at the width of its field")
    func narrowFields() throws {
        var budget = PolicyV1.PodDisruptionBudget()
        budget.status.expectedPods = 1 << 40
        budget.status.disruptionsAllowed = -(1 << 40)
        budget.status.observedGeneration = 1 << 40
        #expect(budget.status.expectedPods == Int(Int32.max))
        #expect(budget.status.disruptionsAllowed == Int(Int32.min))
        #expect(budget.status.observedGeneration == 1 << 40)
        #expect(try IntOrString.string("\(Int.max)%").scaled(to: 1000, roundingUp: true) == Int(Int32.max))
    }
}
