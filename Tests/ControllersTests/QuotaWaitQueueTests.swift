import APIClient
import APIErrors
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("The wait queue of a quota")
struct QuotaWaitQueueTests {
    static let cpu: QuotaResource = QuotaResource(quota: "q", name: "cpu")
    var queue: QuotaWaitQueue<String> = QuotaWaitQueue()
    var demands: [String: WorkloadKey.Demand] = [:]

    init() { queue.podsRevision = ResourceVersion(10) }

    func workload(_ name: String) -> WorkloadKey {
        WorkloadKey(type: name.hasPrefix("job") ? BatchV1.Job.messageType : nil, key: ObjectKey(name: name))
    }

    func room(_ free: Int, revision: UInt64 = 10) -> QuotaRoom {
        QuotaRoom(amounts: [Self.cpu: Quantity(free)], revision: ResourceVersion(revision))
    }

    mutating func refuse(_ owner: String, cpu: Int, created: Int64, since: Int = 0, hadTurn: Bool = false) {
        let waiter = QuotaWaitQueue<String>.Waiter(
            need: QuotaShortage(amounts: [Self.cpu: Quantity(cpu)]), workload: workload(owner),
            rank: (Timestamp(seconds: created), .zero), since: .seconds(since))
        queue.refuse(owner, waiter, hadTurn: hadTurn, now: .zero)
    }

    /// Ends pods of one CPU each.
    mutating func free(_ count: Int, of owner: String) {
        for _ in 0..<count { queue.reservations.free([Self.cpu: Quantity(1)], of: workload(owner), at: .zero) }
    }

    mutating func call(free: Int, now: Int = 0, revision: UInt64 = 10) -> [String] {
        let room: QuotaRoom = room(free, revision: revision)
        queue.reservations.expire(room, now: .seconds(now)) { [demands] in demands[$0.key.name] ?? .unknown }
        return queue.call(room, now: .seconds(now)).owners
    }

    func limit(of owner: String, free: Int) -> SaturatingInt? {
        queue.waiters[owner].map { queue.limit(for: $0, in: room(free), now: .zero) }?.amounts[Self.cpu]?.units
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

    @Test("keeps the room of a workload that lacks pods for a minute")
    mutating func recreate() {
        refuse("job", cpu: 1, created: 1)
        free(8, of: "web")
        demands["web"] = .lacking
        #expect(call(free: 8, now: 9) == [])
        #expect(limit(of: "job", free: 8) == 0)
        #expect(call(free: 8, now: 59) == [])
        #expect(call(free: 8, now: 60) == ["job"])
    }

    @Test("calls a replacement before an older owner")
    mutating func rollingUpdate() {
        refuse("job", cpu: 1, created: 1)
        refuse("web", cpu: 2, created: 2)
        free(1, of: "web")
        #expect(call(free: 1) == [])
        free(1, of: "web")
        #expect(call(free: 2) == ["web"])
    }

    @Test("keeps other room from owners for as long as they had waited, and five seconds at least")
    mutating func shrinking() {
        refuse("old", cpu: 1, created: 1, since: -20)
        refuse("new", cpu: 1, created: 2)
        free(2, of: "deleted")
        #expect(call(free: 2, now: 4) == [])
        #expect(call(free: 2, now: 5) == ["new"])
        #expect(call(free: 2, now: 19) == [])
        #expect(call(free: 2, now: 20) == ["old"])
    }

    @Test("gives the room of a Job that has enough pods away after five seconds")
    mutating func lastTasks() {
        refuse("job-b", cpu: 1, created: 1, since: -100)
        demands["job-a"] = .met
        free(1, of: "job-a")
        #expect(call(free: 1, now: 4) == [])
        #expect(call(free: 1, now: 5) == ["job-b"])
    }

    @Test("sends an owner to the end only after its turn", arguments: [false, true])
    mutating func turns(hadTurn: Bool) {
        refuse("job-a", cpu: 1, created: 1)
        refuse("job-b", cpu: 1, created: 2)
        refuse("job-a", cpu: 1, created: 3, hadTurn: hadTurn)
        #expect(call(free: 1) == [hadTurn ? "job-b" : "job-a"])
    }

    @Test("gives away the room of a finished Job at once")
    mutating func finishedJob() {
        refuse("job-b", cpu: 1, created: 1)
        free(1, of: "job-a")
        #expect(call(free: 1) == [])
        demands["job-a"] = .over
        #expect(call(free: 1) == ["job-b"])
    }

    @Test("counts amounts, whatever the sizes of the old and the new pods")
    mutating func resizing() {
        refuse("job", cpu: 1, created: 1)
        free(4, of: "web")
        queue.reservations.replace([Self.cpu: Quantity(3)], in: workload("web"), at: ResourceVersion(10))
        #expect(call(free: 1) == [])
        #expect(call(free: 2) == ["job"])
    }

    @Test("serves Jobs last, also when something else wakes them")
    mutating func jobsLast() {
        refuse("job", cpu: 1, created: 1)
        #expect(limit(of: "job", free: 1) == 1)
        refuse("web", cpu: 2, created: 2)
        #expect(limit(of: "job", free: 1) == 1)
        #expect(limit(of: "job", free: 2) == 0)
        #expect(limit(of: "job", free: 4) == 0)
        #expect(call(free: 4) == ["web"])
        _ = queue.leave("web")
        #expect(call(free: 2) == ["job"])
    }

    @Test("holds no Job back for an owner that may not use the room yet")
    mutating func blockedOwner() {
        refuse("web", cpu: 2, created: 1, since: -50)
        refuse("job", cpu: 1, created: 2)
        free(1, of: "deleted")
        #expect(limit(of: "job", free: 2) == 1)
        #expect(call(free: 2) == ["job"])
    }

    @Test("serves an older Job before an owner that has waited for a minute", arguments: [(59, "web"), (60, "job")])
    mutating func longWait(now: Int, first: String) {
        refuse("job", cpu: 1, created: 1)
        refuse("web", cpu: 1, created: 2)
        #expect(call(free: 1, now: now) == [first])
    }

    @Test("lets no retry take unseen room")
    mutating func blindRetry() {
        refuse("job", cpu: 1, created: 1)
        #expect(limit(of: "job", free: 0) == 0)
    }

    @Test("leaves each workload its own room if another has lost its part")
    mutating func overbooked() {
        refuse("a", cpu: 1, created: 1)
        free(1, of: "a")
        free(1, of: "b")
        #expect(call(free: 1) == ["a"])
    }

    @Test("offers no room twice while the quota does not show a replacement")
    mutating func laggingQuota() {
        refuse("job", cpu: 1, created: 1)
        free(2, of: "web")
        queue.reservations.replace([Self.cpu: Quantity(1)], in: workload("web"), at: ResourceVersion(11))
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
