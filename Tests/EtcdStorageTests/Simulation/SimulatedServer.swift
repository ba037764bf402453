import Etcd
import SeededRandomness
import StoreCore
import StoreHistory

@testable import EtcdStorage

/// One process with the server's `FollowerCore`. Takes the place of `EtcdFollower` and of the copy's store.
final class SimulatedServer {
    unowned let world: EtcdWorld
    let client: SimulatedEtcdClient
    var core = FollowerCore(sendsMax: 5)
    private(set) var entries: SimulatedEtcd.Entries
    private(set) var revision: Int64
    private(set) var callers: [Int: (FollowerCore.Reply) -> Void] = [:]
    private(set) var isAbandoned = false
    /// Whether the copy has revisions whose changes it lacks, and has not compacted them.
    private var hasIncompleteHistory = false
    private let firstEtcd: SimulatedEtcd
    /// Where the changes that are being stored come from.
    private var source: (etcd: SimulatedEtcd, isWatch: Bool)
    private var lastRequest = 0
    private var diskBusyUntil = 0

    /// Nil while etcd cannot be reached.
    init?(_ world: EtcdWorld) {
        self.world = world
        client = SimulatedEtcdClient(world)
        guard case .success(let connection) = client.connect() else { return nil }
        firstEtcd = world.etcd
        source = (world.etcd, true)
        revision = world.etcd.revision
        entries = world.etcd[revision] ?? [:]
        send(.opened(Self.listing(entries, at: revision, connection.number)))
    }

    func send(_ input: FollowerCore.Input) {
        let now = Duration.milliseconds(world.now)
        let actions = world.defect?.step(&core, input, now: now) ?? core.step(input, now: now)
        world.trace?("\(world.now) server \(world.servers.firstIndex { $0 === self } ?? -1): \(input) -> \(actions)")
        for action in actions { perform(action) }
    }

    private func ask(_ input: (Int) -> FollowerCore.Input, then resume: @escaping (FollowerCore.Reply) -> Void) {
        lastRequest += 1
        callers[lastRequest] = resume
        send(input(lastRequest))
    }

    private func perform(_ action: FollowerCore.Action) {
        switch action {
        case .follow(let step): world.soon { self.perform(step) }
        case .store(let changes, let previous, let newest): store(changes, after: previous, through: newest)
        case .retire(let connection): world.soon { self.client.retire(connection) }
        case .audit(let key, let revision):
            client.read({ $0.etcd.read(at: revision).map { $0[key] } }, then: { self.send(.audited($0)) })
        case .readRevision:
            client.read(
                { .success($0.etcd.revision) },
                then: { self.send(.revisionRead($0, connection: self.client.newestConnection)) })
        case .writeMark(let connection):
            let mark = SimulatedEtcd.Write(changes: [(Array("/mark".utf8), world.uniqueValue())])
            client.call(on: connection, { _ in self.world.writeDirectly(mark) }, then: { self.send(.markWritten($0)) })
        case .requestProgress(let connection):
            client.inUse(connection)?.wantsProgress = true
            client.wakeWatch()
        case .reply(let id, let reply):
            guard let caller = callers.removeValue(forKey: id) else { return world.fail("a request got two replies") }
            world.after(world.random.below(2)) { caller(reply) }
        case .startTimer(let timer, let duration):
            world.after(Int(duration / .milliseconds(1))) { self.send(.tick(timer)) }
        case .report: break
        case .abandon(let reason):
            if firstEtcd === world.etcd { world.fail("without a restore, \(reason)") }
            world.count("rebuilds")
            isAbandoned = true
        }
    }

    // MARK: Following

    private func perform(_ step: FollowerCore.Step) {
        switch step {
        case .connect: send(.connected(client.connect().map(\.number)))
        case .readEntry(let key, let revision):
            client.read({ $0.etcd.read(at: revision).map { $0[key] } }, then: { self.send(.entryRead($0)) })
        case .compare(let revision, let number): compare(at: revision, on: number, pages: Self.pages[...], found: [:])
        case .compactCopy(let oldest):
            if oldest == revision { hasIncompleteHistory = false }
            world.count("catch-ups")
            send(.copyCompacted)
        case .watch(let first, let number):
            if hasIncompleteHistory { world.fail("the copy keeps an incomplete history") }
            guard let connection = client.inUse(number) else { return send(.watchEnded) }
            source = (connection.etcd, true)
            connection.isSilent = false
            if world.hasOrderedProgress { world.soon { self.send(.progressIsOrdered(connection: number)) } }
            watch(connection, after: first - 1)
        }
    }

    /// The second bytes of the keys in each page of a listing.
    private static let pages: [ClosedRange<UInt8>] = [0...UInt8(ascii: "b"), UInt8(ascii: "c")...255]

    private func compare(
        at asked: Int64?, on number: Int, pages: ArraySlice<ClosedRange<UInt8>>, found: SimulatedEtcd.Entries
    ) {
        typealias Page = (entries: SimulatedEtcd.Entries, revision: Int64, connection: Int, etcd: SimulatedEtcd)
        func read(_ connection: SimulatedEtcdClient.Connection) -> Result<Page, EtcdError> {
            let newest = asked ?? connection.etcd.revision
            return connection.etcd.read(at: newest).map { all in
                (all.filter { pages[pages.startIndex].contains($0.key[1]) }, newest, connection.number, connection.etcd)
            }
        }
        func handle(_ result: Result<Page, EtcdError>) {
            switch result {
            case .failure(let error): send(.compared(.failure(error)))
            case .success(let page):
                let found = found.merging(page.entries) { $1 }
                guard pages.count == 1 else {
                    world.pauseComparison {
                        self.compare(at: page.revision, on: number, pages: pages.dropFirst(), found: found)
                    }
                    return
                }
                source = (page.etcd, false)
                let listing = Self.listing(found, at: page.revision, page.connection)
                send(.compared(.success((comparison(with: found, at: page.revision), listing))))
            }
        }
        if number == PlantedDefect.anyConnection {
            client.read(read, then: handle)
        } else {
            client.call(on: number, read, then: handle)
        }
    }

    private func comparison(with found: SimulatedEtcd.Entries, at newest: Int64) -> CopyComparison {
        var comparison = CopyComparison(copyRevision: Revision(revision))
        for (key, entry) in found {
            let known = entries[key].map {
                CopyComparison.Known(
                    createRevision: Revision($0.createRevision), modRevision: Revision($0.modRevision),
                    hasSameValue: $0.value == entry.value)
            }
            comparison.add(entry, key: key, known: known) { ReceivedChange(entry) }
        }
        for key in entries.keys { comparison.add(keyOfCopy: key, at: newest) }
        return comparison
    }

    private static func listing(_ entries: SimulatedEtcd.Entries, at revision: Int64, _ connection: Int) -> EtcdListing
    {
        let newest = entries.values.max { ($0.modRevision, $0.key[1]) < ($1.modRevision, $1.key[1]) }
        return EtcdListing(sample: HistorySample(newest: newest, at: revision), connection: connection)
    }

    private func watch(_ connection: SimulatedEtcdClient.Connection, after position: Int64) {
        client.watch(connection, after: position) { [self] response in
            switch response {
            case .end: send(.watchEnded)
            case .progress(let revision):
                world.count("progress notifications")
                pass([CopyPart(progress: revision)], connection)
            case .changes(let events):
                send(.receiving)
                var rest = events[...]
                var parts: [CopyPart] = []
                while let part = CopyPart(from: &rest, bytesMax: 100, translate: ReceivedChange.init(event:)) {
                    parts.append(part)
                }
                world.soon { self.pass(parts[...], connection) }
            }
        }
    }

    private func pass(_ parts: ArraySlice<CopyPart>, _ connection: SimulatedEtcdClient.Connection) {
        let part = parts[parts.startIndex]
        ask(
            { .part($0, part) },
            then: { [self] reply in
                guard reply == .proceed else { return send(.watchEnded) }
                if parts.count > 1 {
                    pass(parts.dropFirst(), connection)
                } else {
                    watch(connection, after: part.through)
                }
            })
    }

    /// As `Store.receive`.
    private func store(_ changes: [ReceivedChange], after previous: Int64, through newest: Int64) {
        diskBusyUntil = max(diskBusyUntil, world.now + world.random.below(world.has(.slowDisk) ? 600 : 4))
        world.after(diskBusyUntil - world.now) { [self, source] in
            if world.has(.fullDisk) { return send(.stored(through: newest, .failure(.noSpace))) }
            guard previous <= revision else {
                let gap = StoreError.future(requested: Revision(newest), current: Revision(revision))
                return send(.stored(through: newest, .failure(gap)))
            }
            if newest > revision {
                let events = changes.filter { $0.modRevision.number > revision }.map(\.event)
                for event in events { entries[event.entry.key] = event.isDeletion ? nil : event.entry }
                if source.isWatch {
                    world.observations.watched(events, after: revision, through: newest, source.etcd)
                } else {
                    hasIncompleteHistory = true
                    if core.incompleteThrough < newest { world.fail("open watches miss changes silently") }
                }
                revision = newest
                if entries != source.etcd[revision] { world.fail("the copy differs from etcd at revision \(revision)") }
            }
            send(.stored(through: newest, .success(())))
        }
    }

    // MARK: Clients

    func read(then done: @escaping (_ isServed: Bool) -> Void) {
        let record = world.observations.beginRead(world.etcd)
        ask(
            { .read($0) },
            then: { [self] reply in
                // A read during a restore may show either history.
                if reply == .proceed, record.etcd === world.etcd {
                    world.count("reads")
                    world.observations.end(record, found: entries, at: revision)
                }
                done(reply == .proceed)
            })
    }

    func write(_ write: SimulatedEtcd.Write, then done: @escaping (_ isServed: Bool) -> Void) {
        let record = world.observations.begin(write, world.etcd)
        func execute(_ connection: SimulatedEtcdClient.Connection) -> Result<FollowerCore.WriteOutcome, EtcdError> {
            if entries != connection.etcd[revision] { world.fail("a write was decided on another history") }
            return world.execute(write, record)
        }
        func handle(_ reply: FollowerCore.Reply) {
            switch reply {
            case .send(let attempt):
                if attempt.number > 1 { world.count("repeated writes") }
                client.call(on: attempt.connection, execute) { result in
                    self.ask({ .written($0, attempt, result) }, then: handle)
                }
            case .finished(let outcome):
                if revision < outcome.revision { world.fail("the copy lacks an acknowledged write") }
                world.count(outcome.succeeded ? "writes" : "conflicts")
                world.observations.end(record, succeeded: outcome.succeeded, at: outcome.revision)
                done(true)
            case .failed(.outcomeUnknown):
                world.count("unknown outcomes")
                done(false)
            case .failed(let error):
                world.observations.end(record, .refused(.other("\(error)")))
                done(error == .noSpace)
            case .proceed: world.fail("a write got the reply of a read")
            }
        }
        ask({ .write($0) }, then: handle)
    }

    /// Releases the closures that refer to this server.
    func close() {
        callers = [:]
        client.close()
    }
}
