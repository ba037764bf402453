import APIClient
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("The brake on creations")
struct CreationBrakeTests {
    var brake = CreationBrake()
    var now = Duration.zero

    /// Reviews the earlier objects, and creates more. Returns the pause that follows.
    mutating func round(of count: Int, loss: CreationBrake.Loss?, after time: Duration = .milliseconds(10)) -> Duration?
    {
        now += time
        _ = brake.review(now: now) { _ in loss }
        let witness = CreationBrake.Witness(
            type: CoreV1.Pod.messageType, key: ObjectKey(name: "p"), uid: "u", owner: nil)
        brake.record(Array(repeating: witness, count: min(count, 4)), count: count, hasPostponed: false, now: now)
        return brake.engagedAt.map { _ in brake.pausedUntil - now }
    }

    @Test("leaves a large rollout alone")
    mutating func rollout() {
        for _ in 0..<100 { #expect(round(of: 500, loss: nil) == nil) }
    }

    @Test("leaves one large loss alone, but not two")
    mutating func largeLosses() {
        #expect(round(of: 500, loss: nil) == nil)
        #expect(round(of: 500, loss: .deleted) == nil)
        #expect(round(of: 500, loss: .deleted) == .milliseconds(500))
    }

    @Test("leaves one loss alone that is noticed piece by piece")
    mutating func gradualLoss() {
        func witness(_ name: String) -> CreationBrake.Witness {
            CreationBrake.Witness(type: CoreV1.Pod.messageType, key: ObjectKey(name: name), uid: name, owner: nil)
        }
        brake.record((0..<4).map { witness("old-\($0)") }, count: 500, hasPostponed: false, now: .zero)
        for number in 0..<4 {
            #expect(brake.review(now: .seconds(number)) { $0.uid == "old-\(number)" ? .deleted : nil } == nil)
            brake.record([witness("new-\(number)")], count: 125, hasPostponed: false, now: .seconds(number))
        }
        #expect(brake.engagedAt == nil)
    }

    @Test("leaves the replacement of objects that have lasted alone")
    mutating func lasting() {
        for _ in 0..<100 { #expect(round(of: 3, loss: .deleted, after: .seconds(5)) == nil) }
    }

    @Test("stays engaged through a round that only deletes")
    mutating func deletingRound() {
        for _ in 0..<22 { _ = round(of: 1, loss: .failed) }
        let engagedAt = brake.engagedAt
        #expect(engagedAt != nil)
        for _ in 0..<5 {
            let pause = round(of: 0, loss: .failed, after: .seconds(10)) ?? .zero
            _ = round(of: 0, loss: nil, after: pause)
            _ = round(of: 1, loss: nil)
        }
        #expect(brake.engagedAt == engagedAt)
    }

    @Test("doubles its pause up to ten seconds, and is released by a survivor")
    mutating func loop() {
        for _ in 0..<21 { #expect(round(of: 1, loss: .failed) == nil) }
        var pauses: [Duration] = []
        for _ in 0..<7 { pauses.append(round(of: 1, loss: .failed, after: pauses.last ?? .zero) ?? .zero) }
        #expect(pauses == [0.5, 1, 2, 4, 8, 10, 10].map { .seconds($0) })
        #expect(brake.hold(now: now) == CreationBrake.youth)
        // An object that the controller has not looked at may be one that it releases.
        #expect(round(of: 0, loss: nil, after: CreationBrake.youth) != nil)
        #expect(round(of: 0, loss: nil) == nil)
        #expect(round(of: 1, loss: nil) == nil)
        #expect(round(of: 1, loss: .failed) == .seconds(10))
    }
}

@Suite("The brake on repeated updates")
struct RepetitionBrakeTests {
    var brake = RepetitionBrake()

    func map(_ value: Int, stamp: Int = 0) -> Message {
        CoreV1.ConfigMap {
            $0.metadata.name = "a"
            $0.metadata.annotations = ["stamp": "\(stamp)"]
            $0.data = ["value": "\(value)"]
        }.tree
    }

    @Test("leaves alternating updates alone")
    mutating func flapping() {
        let results = (0..<100).map { brake.record(map($0 % 2), at: ResourceAddress(of: map(0)), now: .zero) }
        #expect(!results.contains(true))
    }

    @Test("ignores the status that an update carries")
    mutating func changingStatus() {
        let sets = (0..<30).map { number in
            AppsV1.ReplicaSet { ($0.metadata.name, $0.spec.replicas, $0.status.replicas) = ("a", 2, number) }.tree
        }
        #expect(sets.map { brake.record($0, at: ResourceAddress(of: $0), now: .zero) }.firstIndex(of: true) == 18)
    }

    @Test("delays only the update that is repeated, whatever annotations it carries")
    mutating func repeated() {
        let address = ResourceAddress(of: map(0))
        let results = (0..<30).map { brake.record(map(1, stamp: $0), at: address, now: .zero) }
        #expect(results.firstIndex(of: true) == 18)
        #expect(brake.hold(map(1), at: address, now: .seconds(1)) == .seconds(9))
        #expect(brake.hold(map(1), at: address, now: .seconds(10)) == nil)
        #expect(brake.hold(map(2), at: address, now: .seconds(1)) == nil)
    }
}
