import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("A Job")
struct JobTests {
    @Test(arguments: try Case.load("job"))
    func runs(_ example: Case) throws {
        var world = try JobWorld()
        for line in example.script { try world.play(line) }
        #expect(world.lines == example.expected)
    }

    @Test("is not reconciled for the binding and the start of a pod, but for all that it counts")
    func podUpdates() {
        let job = BatchV1.Job { $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["job": "j"] } }
        let pod = CoreV1.Pod {
            $0.metadata.labels = ["job": "j"]
            $0.metadata.finalizers = [JobPodKey.finalizer]
            $0.status.phase = "Pending"
        }
        func isAlike(_ change: (inout CoreV1.Pod) -> Void) -> Bool {
            var new = pod
            change(&new)
            return job.decidesAlike(for: pod, new)
        }
        #expect(isAlike { ($0.spec.nodeName, $0.metadata.labels["topology.kubernetes.io/zone"]) = ("n1", "a") })
        #expect(isAlike { $0.status.podIP = "10.0.0.1" })
        #expect(!isAlike { $0.metadata.labels["job"] = "other" })
        #expect(!isAlike { $0.metadata.finalizers = [] })
        #expect(!isAlike { $0.metadata.deletionTimestamp = Timestamp(seconds: 1) })
        #expect(!isAlike { $0.status.phase = "Failed" })
        #expect(!isAlike { $0.status.conditions = [CoreV1.PodCondition { ($0.type, $0.status) = ("Ready", "True") }] })
        #expect(!isAlike { $0.status.initContainerStatuses = [CoreV1.ContainerStatus { $0.restartCount = 1 }] })
    }

    @Test("its pods know their index")
    func indexedPod() {
        var job = BatchV1.Job()
        job.metadata.name = "once"
        job.spec.completionMode = "Indexed"
        job.spec.template.spec.containers = [
            CoreV1.Container { $0.name = "a" },
            CoreV1.Container {
                $0.name = "b"
                $0.env = [CoreV1.EnvVar { $0.name = "JOB_COMPLETION_INDEX" }]
            },
        ]
        let pod = job.pod(index: 7, replacing: nil)
        #expect(pod.metadata.generateName == "once-7-")
        #expect(pod.spec.hostname == "once-7")
        #expect(pod.metadata.labels["batch.kubernetes.io/job-completion-index"] == "7")
        #expect(pod.metadata.annotations["batch.kubernetes.io/job-completion-index"] == "7")
        let path = "metadata.labels['batch.kubernetes.io/job-completion-index']"
        #expect(pod.spec.containers[0].env.first?.valueFrom?.fieldRef?.fieldPath == path)
        #expect(pod.spec.containers[1].env.count == 1)
        job.metadata.name = String(repeating: "x", count: 60)
        let name = job.pod(index: 12, replacing: nil).metadata.generateName
        #expect(name == String(repeating: "x", count: 54) + "-12-")
    }

    @Test("indexes are read and written as intervals, whatever a status says")
    func indexes() {
        #expect(CompletionIndexes([7, 1, 2, 4, 5, 6]).text == "1,2,4-7")
        let texts = [
            "": "", "0-3,5": "0-3,5", "3,1,2": "1-3", "x,2,9-1,-4,3-,8-99": "2,8,9", "12": "",
        ]
        for (text, expected) in texts {
            #expect(CompletionIndexes(text, below: 10).text == expected)
        }
        let some = CompletionIndexes("1,3-5", below: 10)
        #expect((0..<7).filter(some.contains) == [1, 3, 4, 5])
        #expect(some.missing(3, below: 10) == [0, 2, 6])
        #expect(some.missing(9, below: 4) == [0, 2])
        #expect(some.countCommon(with: CompletionIndexes("0-3,5-8", below: 10)) == 3)
    }

    @Test("the pause after failures doubles, and no clock makes it longer")
    func backoff() {
        let now = Timestamp(seconds: 1_000_000)
        let pauses = [1, 2, 3, 7, 99].map { failures in
            PodBackoff(failures: failures, lastFailure: now).remaining(now: now)
        }
        #expect(pauses == [10, 20, 40, 600, 600].map(Duration.seconds))
        let ahead = PodBackoff(failures: 1, lastFailure: now + .seconds(500))
        #expect(ahead.remaining(now: now) == .seconds(10))
    }

    @Test("pods lose its finalizer when nobody counts them any more")
    func untracking() {
        var job = BatchV1.Job {
            $0.metadata.name = "once"
            $0.metadata.uid = "j1"
        }
        var pod = job.pod(index: nil, replacing: nil)
        #expect(JobPodUntracking.writes(pod, job: job).isEmpty)
        #expect(JobPodUntracking.writes(pod, job: nil).count == 1)
        job.status.conditions = [
            BatchV1.JobCondition {
                $0.type = "Complete"
                $0.status = "True"
            }
        ]
        #expect(JobPodUntracking.writes(pod, job: job).count == 1)
        job.spec.managedBy = "example.com/other"
        #expect(JobPodUntracking.writes(pod, job: job).isEmpty)
        pod.metadata.ownerReferences[0].kind = "Workflow"
        #expect(JobPodUntracking.writes(pod, job: nil).isEmpty)
        pod.metadata.ownerReferences = []
        #expect(JobPodUntracking.writes(pod, job: nil).count == 1)
    }

    @Test("is deleted as it was seen, some time after its end, with its pods")
    func timeToLive() {
        let end = Timestamp(seconds: 1_000_000)
        var job = BatchV1.Job {
            $0.metadata.resourceVersion = "7"
            $0.spec.ttlSecondsAfterFinished = 60
        }
        #expect(TTLAfterFinished.decide(job, now: end).requeueAfter == nil)
        job.status.conditions = [
            BatchV1.JobCondition {
                $0.type = "Failed"
                $0.status = "True"
                $0.lastTransitionTime = end
            }
        ]
        let early = TTLAfterFinished.decide(job, now: end + .seconds(20))
        #expect(early.writes.isEmpty && early.requeueAfter == .seconds(40))
        let late = TTLAfterFinished.decide(job, now: end + .seconds(60))
        guard case .delete(_, let options, _)? = late.writes.first else {
            Issue.record("it stays")
            return
        }
        #expect(options.propagation == .foreground)
        #expect(options.resourceVersion == ResourceVersion("7"))
        job.spec.ttlSecondsAfterFinished = nil
        #expect(TTLAfterFinished.decide(job, now: end + .seconds(60)).writes.isEmpty)
    }
}
