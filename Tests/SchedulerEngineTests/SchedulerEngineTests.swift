import CaseFiles
import SchedulerEngine
import SchedulerScript
import SeededRandomness
import Testing

@Suite struct TheSchedulerEngine {
    @Test(arguments: try Case.load("filters"))
    func filters(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test(arguments: try Case.load("inter-pod"))
    func judgesByOtherPods(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test(arguments: try Case.load("preemption"))
    func makesRoom(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test(arguments: try Case.load("volumes"))
    func judgesByVolumes(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test(arguments: try Case.load("devices"))
    func judgesByDevices(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test(arguments: try Case.load("groups"))
    func placesGroupsTogether(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }

    @Test(arguments: try Case.load("queue"))
    func queues(_ example: Case) throws {
        let answers = try Script.play(example.given)
        #expect(answers == example.expected)
    }
}

@Suite struct RequestsOfAPod {
    private func asks(_ milliCPU: SaturatingInt, sidecar: Bool = false) -> ContainerRequests {
        ContainerRequests(ResourceAmounts(milliCPU: milliCPU), isSidecar: sidecar)
    }

    @Test func areTheSumOfItsContainersOrItsLargestInitContainer() {
        let sum = PodRequests(containers: [asks(100), asks(200)], initContainers: [asks(250)])
        #expect(sum.exact.milliCPU == 300)
        let largest = PodRequests(containers: [asks(100)], initContainers: [asks(250), asks(50)])
        #expect(largest.exact.milliCPU == 250)
    }

    @Test func includeSidecarsFromTheirStartOn() {
        let early = PodRequests(
            containers: [asks(100)],
            initContainers: [asks(50, sidecar: true), asks(500)])
        #expect(early.exact.milliCPU == 550)
        let late = PodRequests(
            containers: [asks(100)],
            initContainers: [asks(500), asks(50, sidecar: true)])
        #expect(late.exact.milliCPU == 500)
    }

    @Test func includeOverheadAndGiveWayToThoseOfThePodAsAWhole() {
        let overhead = ResourceAmounts(milliCPU: 7, memoryBytes: 11)
        #expect(
            PodRequests(containers: [asks(100)], overhead: overhead).exact
                == ResourceAmounts(milliCPU: 107, memoryBytes: 11))
        let whole = PodRequests(containers: [asks(100)], overhead: overhead, podLevel: asks(40))
        #expect(whole.exact.milliCPU == 47)
    }

    @Test func countForScoresEvenIfThereAreNone() {
        let none = PodRequests(containers: [asks(0), asks(50)])
        #expect(none.exact.milliCPU == 50)
        #expect(none.scoringMilliCPU == 150)
        #expect(none.scoringMemoryBytes == 400 << 20)
    }
}

@Suite struct ExtendedResources {
    /// More than have a row of their own; pods ask before and after the first node offers them.
    @Test func areCountedHoweverManyThereAre() {
        var engine = SchedulerEngine()
        func amounts(_ names: some Sequence<Int>) -> ResourceAmounts {
            ResourceAmounts(pods: 1000, extended: names.map { ExtendedAmount("example.com/\($0)", 1) })
        }
        func pod(_ name: String, asksFor resource: Int, on node: String? = nil) -> PodDescription {
            PodDescription(
                name: PodName("default", name), uid: name, nodeName: node,
                requests: PodRequests(exact: amounts(resource...resource)))
        }
        engine.upsert(NodeDescription(name: "a", allocatable: amounts(0..<0)))
        let early = [99, 150]
        for resource in early {
            engine.upsert(pod("early-\(resource)", asksFor: resource, on: "a"), now: .zero)
        }
        engine.upsert(NodeDescription(name: "a", allocatable: amounts(0..<200)))
        var bound: Set<String> = []
        for resource in 0..<200 {
            for copy in 1...2 {
                engine.upsert(pod("\(resource)-\(copy)", asksFor: resource), now: .zero)
            }
        }
        while true {
            switch engine.next(now: .zero) {
            case .bind(let placement): bound.insert(placement.pod.name)
            case .reject(let rejection):
                let resource = rejection.pod.name.split(separator: "-")[0]
                #expect(
                    rejection.message.hasPrefix(
                        "0/1 nodes are available: 1 Insufficient example.com/\(resource). "))
            case .idle, .group:
                #expect(bound == Set((0..<200).filter { !early.contains($0) }.map { "\($0)-1" }))
                return
            }
        }
    }
}

@Suite struct DecisionsOfTheEngine {
    /// A cluster and pods from one number, and where the pods went.
    private func placements(seed: UInt64, tieSeed: UInt64) -> [Placement] {
        var random = SeededRandom(seed: seed)
        var engine = SchedulerEngine(.init(seed: tieSeed))
        for number in 0..<40 {
            engine.upsert(
                NodeDescription(
                    name: "node-\(number)", labels: [NodeDescription.zoneLabel: "z\(number % 3)"],
                    allocatable: ResourceAmounts(milliCPU: 4000, memoryBytes: 8 << 30, pods: 20)))
        }
        var placements: [Placement] = []
        for number in 0..<300 {
            let requests = ResourceAmounts(milliCPU: SaturatingInt(random.next() % 8) * 50)
            engine.upsert(
                PodDescription(
                    name: PodName("default", "pod-\(number)"), uid: "\(number)",
                    requests: PodRequests(containers: [ContainerRequests(requests)])), now: .zero)
            while case .bind(let placement) = engine.next(now: .zero) {
                placements.append(placement)
            }
        }
        return placements
    }

    @Test(arguments: Seeds.each(1...3))
    func areTheSameForTheSameSeed(seed: UInt64) {
        let first = placements(seed: seed, tieSeed: 7)
        #expect(first.count == 300)
        #expect(first == placements(seed: seed, tieSeed: 7))
        #expect(first != placements(seed: seed, tieSeed: 8))
    }
}
