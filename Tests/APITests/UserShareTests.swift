import APIErrors
import Authentication
import Kubernetes
import SeededRandomness
import Testing
import Wire

@testable import API
@testable import Registry

@Suite("Each user's share")
struct UserShareTests {
    @Test(
        "no user exceeds its threads, none waits while it has none and one is free, and all jobs run in order",
        arguments: Seeds.each(0..<5))
    func threads(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var turns = UserTurns<Int>(
            UserLedger.Limits(userMax: 3, tenantMax: 3, scarceFrom: 4, guaranteed: 1, totalMax: 6))
        var running: [UserAccount] = []
        var waiting: [String: [Int]] = [:]
        for job in 0..<3000 {
            if job < 1000, Int.random(in: 0..<5, using: &random) < 3 {
                let account = UserAccount(user: "\(min(7, Int.random(in: 0..<20, using: &random)))", isExempt: false)
                if turns.begin(job, for: account) {
                    running.append(account)
                } else {
                    waiting[account.user, default: []].append(job)
                }
            } else if let index = running.indices.randomElement(using: &random) {
                for next in turns.end(for: running.remove(at: index)) {
                    #expect(waiting[next.account.user]?.removeFirst() == next.job)
                    running.append(next.account)
                }
            }
            let counts = Dictionary(grouping: running, by: \.user).mapValues(\.count)
            let isStarved = waiting.contains { !$1.isEmpty && counts[$0] == nil }
            #expect(running.count <= 6 && counts.values.allSatisfy { $0 <= 3 })
            #expect(running.count == 6 || !isStarved)
        }
        #expect(waiting.values.joined().isEmpty)
    }

    @Test("5,000 kubelets, two DaemonSets and an operator have their connections, and a leak leaves some for others")
    func connections() {
        var ledger = UserLedger(ConnectionShare.limits(connectionsMax: 20_000))
        func connect(_ user: String) -> Bool {
            let account = UserAccount(user: user, isExempt: false)
            guard ledger.hasSpace(for: account) else { return false }
            ledger.add(1, to: account)
            return true
        }
        let system = "system:serviceaccount:kube-system:"
        let users = (0..<5000).flatMap { ["system:node:\($0)", system + "proxy", system + "network"] }
        #expect((users + Array(repeating: "operator", count: 500)).allSatisfy(connect))
        while connect("ann") {}
        #expect(connect("bob"))
    }

    @Test("a service account has its watches on each node")
    func watches() throws {
        let memory = WatchMemory()
        let type = CoreV1.Pod.messageType
        func watch(from node: String) throws -> any WatchAccount {
            let user = UserInfo(name: "system:serviceaccount:a:b", extra: [UserInfo.ExtraKey.nodeUID: [node]])
            return try memory.account(
                for: Operation(caller: user, verb: .watch, type: type, resource: #require(type.resource)))
        }
        var open = try (0..<16_384).map { _ in try watch(from: "a") }
        #expect(throws: APIError.self) { try watch(from: "a") }
        _ = try watch(from: "b")
        open.removeLast()
        open.append(try watch(from: "a"))
    }
}
