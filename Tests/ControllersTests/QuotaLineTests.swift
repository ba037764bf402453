import APIClient
import APIErrors
import Testing
import Wire

@testable import Controllers

@Suite("The line for a quota")
struct QuotaLineTests {
    var line = QuotaLine<String>()

    mutating func refuse(_ owner: String, cpu: Int, created: Int64, now: Int = 0) {
        let rank = QuotaLine<String>.Rank(created: Timestamp(seconds: created), arrival: .zero)
        line.refuse(owner, QuotaShortage(quota: "q", amounts: ["cpu": Quantity(cpu)]), rank: rank, now: .seconds(now))
    }

    mutating func call(free: Int, now: Int = 0, isChanged: Bool = true) -> [String] {
        if isChanged { line.noteChangeOfQuota() }
        return line.call(QuotaRoom(amounts: ["q": ["cpu": Quantity(free)]]), now: .seconds(now)).owners
    }

    @Test("calls the oldest owners that fit, and reserves their room")
    mutating func order() {
        for (owner, cpu, created) in [("d", 1, 4), ("large", 9, 1), ("b", 1, 2), ("c", 2, 3), ("e", 1, 5)] {
            refuse(owner, cpu: cpu, created: Int64(created))
        }
        #expect(call(free: 0) == [])
        #expect(call(free: 3) == ["b", "c"])
        #expect(call(free: 4) == ["d"])
        for owner in ["b", "c", "d"] { line.leave(owner) }
        #expect(call(free: 9) == ["large"])
    }

    @Test("waits for a change or a pause if admission disagrees")
    mutating func disagreement() {
        refuse("a", cpu: 1, created: 1)
        refuse("b", cpu: 1, created: 2)
        #expect(call(free: 1) == ["a"])
        refuse("a", cpu: 1, created: 1)
        #expect(call(free: 1, isChanged: false) == [])
        #expect(call(free: 1, now: 1, isChanged: false) == ["a"])
    }

    @Test("lets only the oldest of equal owners try a full quota, and the next at once if that succeeds")
    mutating func probes() {
        for number in 0..<100 { refuse("\(number)", cpu: 1, created: Int64(number)) }
        #expect(call(free: 0, now: 9) == [])
        #expect(call(free: 0, now: 10) == ["0"])
        refuse("0", cpu: 1, created: 0, now: 10)
        #expect(call(free: 0, now: 19) == [])
        #expect(call(free: 0, now: 20) == ["0"])
        line.leave("0")
        #expect(call(free: 0, now: 20) == ["1"])
    }

    @Test("reads what an object needs from the refusal")
    func shortage() throws {
        let message =
            #"pods "a" is forbidden: exceeded quota: team, requested: cpu=500m,pods=1, used: cpu=2,pods=4, "#
            + "limited: cpu=2,pods=4"
        let error = APIError(code: 403, reason: .forbidden, message: message)
        let amounts = ["cpu": Quantity(milli: 500), "pods": Quantity(1)]
        #expect(QuotaShortage(error.triggered(by: .quota)) == QuotaShortage(quota: "team", amounts: amounts))
        #expect(QuotaShortage(error.triggered(by: .webhook)) == nil)
        #expect(QuotaShortage(APIError.failure("exceeded quota").triggered(by: .quota)) == nil)
    }
}
