import APIClient
import APIErrors
import Testing
import Wire

@testable import Controllers

@Suite("The wait queue of a quota")
struct QuotaWaitQueueTests {
    static let cpu: QuotaResource = QuotaResource(quota: "q", name: "cpu")
    var queue: QuotaWaitQueue<String> = QuotaWaitQueue()
    /// The pods that each workload lacks; nil if it is gone.
    var lacking: [String: Int] = [:]

    init() { queue.podsRevision = ResourceVersion(10) }

    func workload(_ name: String) -> WorkloadKey { WorkloadKey(type: nil, key: ObjectKey(name: name)) }

    func room(_ free: Int, revision: UInt64 = 10) -> QuotaRoom {
        QuotaRoom(amounts: [Self.cpu: Quantity(free)], revision: ResourceVersion(revision))
    }

    mutating func refuse(_ owner: String, cpu: Int, created: Int64) {
        let waiter = QuotaWaitQueue<String>.Waiter(
            need: QuotaShortage(amounts: [Self.cpu: Quantity(cpu)]), workload: workload(owner),
            rank: (Timestamp(seconds: created), .zero))
        queue.refuse(owner, waiter, now: .zero)
    }

    /// Ends pods of one CPU each.
    mutating func free(_ count: Int, of owner: String, lacking missing: Int) {
        for _ in 0..<count { queue.reservations.free([Self.cpu: Quantity(1)], of: workload(owner), now: .zero) }
        lacking[owner] = missing
    }

    mutating func call(free: Int, now: Int = 0, revision: UInt64 = 10) -> [String] {
        let room: QuotaRoom = room(free, revision: revision)
        queue.reservations.expire(room, now: .seconds(now)) { [lacking] in lacking[$0.key.name] }
        return queue.call(room, now: .seconds(now)).owners
    }

    @Test("calls the oldest owners that fit, and keeps their room")
    mutating func order() {
        for (owner, cpu, created) in [("d", 1, 4), ("large", 9, 1), ("b", 1, 2), ("c", 2, 3), ("e", 1, 5)] {
            refuse(owner, cpu: cpu, created: Int64(created))
        }
        #expect(call(free: 0) == [])
        #expect(call(free: 3) == ["b", "c"])
        #expect(call(free: 4) == ["d"])
        for owner in ["b", "c", "d"] { _ = queue.leave(owner) }
        #expect(call(free: 9) == ["large"])
    }

    @Test("waits for a change or a pause if admission disagrees")
    mutating func disagreement() {
        refuse("a", cpu: 1, created: 1)
        refuse("b", cpu: 1, created: 2)
        #expect(call(free: 1) == ["a"])
        refuse("a", cpu: 1, created: 1)
        #expect(call(free: 1) == [])
        #expect(call(free: 1, now: 1) == ["a"])
        refuse("a", cpu: 1, created: 1)
        #expect(call(free: 1, revision: 9) == ["a"])
    }

    @Test("keeps the room of a workload that lacks pods, for a minute at most")
    mutating func recreate() {
        refuse("job", cpu: 1, created: 1)
        free(8, of: "web", lacking: 8)
        #expect(call(free: 8, now: 9) == [])
        #expect(queue.reservations.part(of: room(8), for: workload("job")).amounts[Self.cpu]?.sign == 0)
        #expect(call(free: 8, now: 59) == [])
        #expect(call(free: 8, now: 60) == ["job"])
    }

    @Test("calls a replacement before an older owner")
    mutating func rollingUpdate() {
        refuse("job", cpu: 1, created: 1)
        refuse("web", cpu: 2, created: 2)
        free(1, of: "web", lacking: 4)
        #expect(call(free: 1) == [])
        free(1, of: "web", lacking: 4)
        #expect(call(free: 2) == ["web"])
    }

    @Test("gives away the room of a deletion at once, and that of a scale-down after two seconds")
    mutating func shrinking() {
        refuse("a", cpu: 1, created: 1)
        refuse("b", cpu: 1, created: 2)
        free(1, of: "deleted", lacking: 0)
        free(1, of: "scaled", lacking: 0)
        lacking["deleted"] = nil
        #expect(call(free: 2) == ["a"])
        #expect(call(free: 2, now: 2) == ["b"])
    }

    @Test("leaves each workload its own room if another has lost its part")
    mutating func overbooked() {
        refuse("a", cpu: 1, created: 1)
        free(1, of: "a", lacking: 1)
        free(1, of: "b", lacking: 1)
        #expect(call(free: 1) == ["a"])
    }

    @Test("offers no room twice while the quota does not show a replacement")
    mutating func laggingQuota() {
        refuse("job", cpu: 1, created: 1)
        free(2, of: "web", lacking: 2)
        queue.reservations.replace(in: workload("web"), at: ResourceVersion(11))
        queue.podsRevision = ResourceVersion(12)
        #expect(call(free: 2) == [])
        #expect(call(free: 1, revision: 11) == [])
        #expect(call(free: 2, revision: 12) == ["job"])
    }

    @Test("waits a second at most for the pods that explain new room")
    mutating func laggingPods() {
        refuse("job", cpu: 1, created: 1)
        #expect(call(free: 1, revision: 11) == [])
        #expect(call(free: 1, now: 1, revision: 11) == ["job"])
    }

    @Test("reads what an object needs from the refusal")
    func shortage() throws {
        let message =
            #"pods "a" is forbidden: exceeded quota: q, requested: cpu=500m,pods=1, used: cpu=2,pods=4, "#
            + "limited: cpu=2,pods=4"
        let error = APIError(code: 403, reason: .forbidden, message: message)
        let amounts = [Self.cpu: Quantity(milli: 500), QuotaResource(quota: "q", name: "pods"): Quantity(1)]
        #expect(QuotaShortage(error.triggered(by: .quota)) == QuotaShortage(amounts: amounts))
        #expect(QuotaShortage(error.triggered(by: .webhook)) == nil)
        #expect(QuotaShortage(APIError.failure("exceeded quota").triggered(by: .quota)) == nil)
    }
}
