import Etcd
import SeededRandomness

@testable import EtcdStorage

/// Two servers and other writers on one etcd, in simulated time. The seed decides everything.
final class EtcdWorld {
    enum Fault: CaseIterable {
        case goAway, compaction, fullEtcd, slowDisk
        case restore, reset, silentWatch, outage, noQuorum, lostResponses, expiredTokens, fullDisk

        /// No request may fail because of these.
        static let harmless: [Fault] = [.goAway, .compaction, .slowDisk]
    }

    private static let faultMilliseconds = 12_000
    /// Covers the longest fault, and the timeouts after it.
    private static let recoveryMilliseconds = 30_000
    private static let keys = ["/a", "/b", "/c", "/d"].map { Array($0.utf8) }

    let defect: PlantedDefect?
    /// False for an older release of etcd.
    let hasOrderedProgress: Bool
    let observations = Observations()
    var random: SeededRandom
    var trace: ((String) -> Void)?
    private(set) var etcd = SimulatedEtcd()
    private(set) var servers: [SimulatedServer] = []
    /// In milliseconds.
    private(set) var now = 0
    /// How often each notable thing has happened.
    private(set) var counts: [String: Int] = [:]
    private var failures: [String] = []
    /// The next one is last.
    private var events: [(time: Int, run: () -> Void)] = []
    private var faults: [Fault] = []
    private var faultEnds: [Fault: Int] = [:]
    private var values = 0

    init(seed: UInt64, defect: PlantedDefect? = nil) {
        self.defect = defect
        hasOrderedProgress = seed % 2 == 0
        random = SeededRandom(seed: seed)
        // Some faults hide others, so each world has only a few kinds.
        faults =
            [.goAway] + (seed % 5 == 0 ? Fault.harmless : Fault.allCases).filter { _ in random.chance(permille: 400) }
        if seed % 5 == 1 { faults += [.restore, .restore, .restore] }
    }

    /// Returns the violated guarantees.
    func run() -> [String] {
        observations.beginHistory(of: etcd)
        servers = (0..<2).compactMap { _ in SimulatedServer(self) }
        let end = Self.faultMilliseconds + Self.recoveryMilliseconds
        repeating(every: random.pick([100, 400]), until: Self.faultMilliseconds, request)
        repeating(every: random.pick([150, 1000]), until: Self.faultMilliseconds, writeAsOther)
        repeating(every: 900, until: Self.faultMilliseconds) { self.inject(self.random.pick(self.faults)) }
        repeating(every: 300, until: end, restartServers)
        // As the readiness probe.
        repeating(every: 2000, until: end) { for server in self.servers { server.read { _ in } } }
        // A silent watch shows only when the copy is behind.
        after(Self.faultMilliseconds) { self.etcd.writeUnwatchedKey() }
        advance(to: end)
        checkRecovery()
        for server in servers { server.close() }
        events = []
        return observations.violations() + failures
    }

    /// Returns how many servers do not notice a restore that ends no connection and no watch.
    func restoreBehindProxy() -> Int {
        faults = []
        servers = (0..<2).compactMap { _ in SimulatedServer(self) }
        let interval = Int(FollowerCore.auditInterval / .milliseconds(1))
        repeating(every: random.pick([100, 400]), until: .max, request)
        repeating(every: random.pick([150, 1000]), until: .max, writeAsOther)
        advance(to: random.below(3000))
        let backup = etcd.revision
        _ = writeDirectly(.init(changes: [(random.pick(Self.keys), uniqueValue())]))
        advance(to: now + 3 * interval + random.below(3000))
        let old = etcd
        etcd = old.restored(at: backup)
        for server in servers { server.client.current?.etcd = etcd }
        // Otherwise etcd's revision stays below the copies'.
        if random.chance(permille: 700) {
            for lost in old.log.dropFirst(etcd.log.count) { imitate(lost.events) }
            while etcd.revision <= old.revision { imitate([]) }
        }
        advance(to: now + 2 * interval)
        let unaware = servers.count { !$0.isAbandoned }
        for server in servers { server.close() }
        events = []
        return unaware
    }

    /// All servers serve again, even if etcd stays full and its last revision is not watched.
    private func checkRecovery() {
        etcd.writeUnwatchedKey()
        if faults.contains(.fullEtcd) { faultEnds[.fullEtcd] = .max }
        for server in servers {
            server.read { if !$0 { self.fail("a read fails after the faults") } }
            server.write(randomWrite(server.entries)) { if !$0 { self.fail("a write fails after the faults") } }
        }
        advance(to: now + Self.recoveryMilliseconds)
        for server in servers {
            if !server.callers.isEmpty { fail("a request gets no reply") }
            if let problem = server.core.problem { fail("after the faults, \(problem)") }
        }
    }

    func fail(_ text: String) { failures.append("at \(now) ms: \(text)") }

    func count(_ name: String) { counts[name, default: 0] += 1 }

    // MARK: Time

    func after(_ milliseconds: Int, _ run: @escaping () -> Void) {
        var index = events.count
        while index > 0, events[index - 1].time <= now + milliseconds { index -= 1 }
        events.insert((now + milliseconds, run), at: index)
    }

    /// After the delay of a message or a task.
    func soon(_ run: @escaping () -> Void) { after(random.below(random.chance(permille: 40) ? 120 : 4), run) }

    private func repeating(every mean: Int, until end: Int, _ run: @escaping () -> Void) {
        after(random.below(2 * mean)) { [self] in
            guard now < end else { return }
            run()
            repeating(every: mean, until: end, run)
        }
    }

    private func advance(to end: Int) {
        while let event = events.last, event.time <= end {
            events.removeLast()
            now = event.time
            event.run()
        }
        now = end
    }

    // MARK: Clients

    func uniqueValue() -> [UInt8] {
        values += 1
        return Array("v\(values)".utf8)
    }

    private func randomWrite(_ known: SimulatedEtcd.Entries) -> SimulatedEtcd.Write {
        let key = random.pick(Self.keys)
        let expected = random.chance(permille: 600) ? known[key]?.modRevision ?? 0 : nil
        if random.chance(permille: 300) { return .init(expected: expected, changes: [(key, nil)]) }
        var write = SimulatedEtcd.Write(expected: expected, changes: [(key, uniqueValue())])
        for other in Self.keys where other != key && random.chance(permille: 150) {
            write.changes.append((other, random.chance(permille: 500) ? uniqueValue() : nil))
        }
        return write
    }

    private func request() {
        let server = random.pick(servers)
        let done = { [self] (isServed: Bool) in
            if !isServed, faults.allSatisfy(Fault.harmless.contains) { fail("a request fails although etcd serves") }
        }
        if random.chance(permille: 500) {
            server.read(then: done)
        } else {
            server.write(randomWrite(server.entries), then: done)
        }
    }

    private func writeAsOther() {
        guard random.chance(permille: 600) else { return etcd.writeUnwatchedKey() }
        _ = writeDirectly(randomWrite(etcd[etcd.revision] ?? [:]))
    }

    func writeDirectly(_ write: SimulatedEtcd.Write) -> Result<Int64, EtcdError> {
        let record = observations.begin(write, etcd)
        return execute(write, record).map { outcome in
            observations.end(record, succeeded: outcome.succeeded, at: outcome.revision)
            return outcome.revision
        }
    }

    func execute(_ write: SimulatedEtcd.Write, _ record: Observations.Record) -> Result<
        FollowerCore.WriteOutcome, EtcdError
    > {
        if has(.fullEtcd), write.changes.contains(where: { $0.value != nil }) { return .failure(.noSpace) }
        let events = etcd.execute(write)
        record.etcd = etcd
        record.events = events ?? []
        for server in servers { server.client.wakeWatch() }
        return .success(FollowerCore.WriteOutcome(revision: etcd.revision, succeeded: events != nil))
    }

    // MARK: Faults

    func has(_ fault: Fault) -> Bool { faultEnds[fault] ?? 0 > now }

    private func inject(_ fault: Fault) {
        trace?("\(now) \(fault) at revision \(etcd.revision)")
        count("\(fault)")
        let connection = random.pick(servers).client.current
        switch fault {
        case .goAway: connection?.hasGoAway = true
        case .reset: connection?.isBroken = true
        case .silentWatch: connection?.isSilent = true
        case .compaction: compact()
        case .restore: restore()
        case .outage, .noQuorum, .lostResponses, .expiredTokens, .fullDisk, .slowDisk, .fullEtcd:
            faultEnds[fault] = now + Int(random.spread(100...6000))
            if fault == .outage { for server in servers { server.client.current?.isBroken = true } }
        }
        soon { for server in self.servers { server.client.wakeWatch() } }
    }

    /// Between two pages. A restore would rarely hit this moment by chance.
    func pauseComparison(then resume: @escaping () -> Void) {
        if now < Self.faultMilliseconds, faults.contains(.restore), random.chance(permille: 200) {
            count("restores during a comparison")
            inject(.restore)
        }
        soon(resume)
    }

    private func compact() { etcd.compacted = max(etcd.compacted, etcd.revision - Int64(random.below(3))) }

    private func restore() {
        let old = etcd
        etcd = etcd.restored(at: max(1, etcd.revision - Int64(random.below(random.pick([3, 4, 20])))))
        observations.beginHistory(of: etcd)
        if random.chance(permille: 250) {
            // --bump-revision with --mark-compacted
            for _ in 0..<30 { etcd.writeUnwatchedKey() }
            etcd.compacted = etcd.revision
        } else if random.chance(permille: 600) {
            for lost in old.log.dropFirst(etcd.log.count) { imitate(lost.events) }
        }
        // Others may reuse the lost revisions before a server notices.
        for _ in 0..<random.below(8) { writeAsOther() }
        if random.chance(permille: 200) { compact() }
    }

    /// Controllers repeat their work after a restore, so the new history resembles the lost one.
    private func imitate(_ events: [EtcdChanges.Change]) {
        let changes = events.map { ($0.entry.key, $0.isDeletion ? nil : uniqueValue()) }
        _ = writeDirectly(.init(changes: events.isEmpty ? [(random.pick(Self.keys), uniqueValue())] : changes))
    }

    private func restartServers() {
        for index in servers.indices where servers[index].isAbandoned {
            guard let server = SimulatedServer(self) else { continue }
            if !servers[index].callers.isEmpty { fail("a request gets no reply") }
            servers[index].close()
            servers[index] = server
        }
    }
}
