import APIClient
import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import Controllers

@Suite("A rollout that is undone and redone, while replica sets act and report late")
struct RolloutRaceTests {
    @Test(arguments: Seeds.of(0..<40))
    func keepsBothLimits(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var world = RolloutWorld()
        for _ in 0..<8 { world.settle() }
        for step in 0..<400 {
            let name = world.sets.keys.sorted().randomElement(using: &random) ?? ""
            switch step.isMultiple(of: 40) ? -1 : Int.random(in: 0..<8, using: &random) {
            case -1: world.changeImage()
            case 0..<3: world.reconcile()
            case 3, 4: world.resize(name)
            case 5: world.startPods(name)
            case 6: world.report(name)
            default: world.deliver(name)
            }
            guard world.availableCount >= 18, world.podCount <= 22 else {
                Issue.record("step \(step): \(world.availableCount) of \(world.podCount) pods are available")
                return
            }
        }
        for _ in 0..<30 { world.settle() }
        #expect(world.deployment.status.updatedReplicas == 20 && world.podCount == 20)
    }
}

private struct RolloutWorld {
    struct Set {
        var object: AppsV1.ReplicaSet
        var pods = 0
        var available = 0
        /// The generation that the pods were last adjusted to.
        var observed = 0
        /// Statuses that the deployment's controller has not seen yet.
        var reports: [AppsV1.ReplicaSetStatus] = []
    }

    var sets: [String: Set] = [:]
    var deployment = AppsV1.Deployment {
        ($0.metadata.name, $0.metadata.uid) = ("web", "d")
        ($0.spec.replicas, $0.spec.revisionHistoryLimit) = (20, 10)
        $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
        $0.spec.template.metadata.labels = ["app": "web"]
        $0.spec.template.spec.containers = [CoreV1.Container { $0.image = "a" }]
        $0.spec.strategy.type = "RollingUpdate"
        $0.spec.strategy.rollingUpdate = AppsV1.RollingUpdateDeployment {
            ($0.maxSurge, $0.maxUnavailable) = (.int(2), .int(2))
        }
    }

    var podCount: Int { sets.values.map(\.pods).reduce(0, +) }
    var availableCount: Int { sets.values.map(\.available).reduce(0, +) }

    mutating func changeImage() {
        let image = deployment.spec.template.spec.containers[0].image
        deployment.spec.template.spec.containers[0].image = image == "a" ? "b" : "a"
    }

    mutating func reconcile() {
        let observed = ObservedDeployment(
            deployment: deployment, selector: LabelSelector(["app": "web"]),
            sets: sets.sorted { $0.key < $1.key }.map(\.value.object), orphans: [], now: Timestamp(seconds: 1))
        for write in observed.reconcile().writes { perform(write) }
    }

    private mutating func perform(_ write: Write) {
        switch write {
        case .create(let tree, _), .update(let tree, _), .updatePart(let tree, _):
            guard var set = AppsV1.ReplicaSet(tree) else { return deployment = AppsV1.Deployment(tree) ?? deployment }
            let name = set.metadata.name
            set.metadata.uid = name
            if set.spec != sets[name]?.object.spec { set.metadata.generation += 1 }
            sets[name, default: Set(object: set)].object = set
        case .deferred(let make): perform(make())
        case .together(let writes), .ordered(let writes): for write in writes { perform(write) }
        default: break
        }
    }

    /// Pods that are not available are deleted first.
    mutating func resize(_ name: String) {
        guard var set = sets[name] else { return }
        (set.pods, set.observed) = (set.object.size, set.object.metadata.generation)
        set.available = min(set.available, set.pods)
        sets[name] = set
    }

    mutating func startPods(_ name: String) {
        guard let pods = sets[name]?.pods else { return }
        sets[name]?.available = pods
    }

    mutating func report(_ name: String) {
        guard let set = sets[name] else { return }
        sets[name]?.reports.append(
            AppsV1.ReplicaSetStatus {
                ($0.replicas, $0.availableReplicas, $0.observedGeneration) = (set.pods, set.available, set.observed)
            })
    }

    mutating func deliver(_ name: String) {
        guard let status = sets[name]?.reports.first else { return }
        sets[name]?.reports.removeFirst()
        sets[name]?.object.status = status
    }

    mutating func settle() {
        reconcile()
        for name in sets.keys {
            resize(name)
            startPods(name)
            sets[name]?.reports = []
            report(name)
            deliver(name)
        }
    }
}
