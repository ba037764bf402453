import Etcd
import StoreCore
import Testing

@testable import EtcdStorage

/// What the simulated etcd never or rarely does.
@Suite("The decisions about a copy of etcd")
struct FollowerCoreTests {
    private var core = FollowerCore(sendsMax: 2)

    init() { _ = step(.opened(EtcdListing(sample: HistorySample(newest: nil, at: 10), connection: 1))) }

    /// Returns the names of the actions, and of replies.
    private mutating func step(_ input: FollowerCore.Input, now: Duration = .zero) -> [String] {
        core.step(input, now: now).map { action in
            let text = if case .reply(_, let reply) = action { "\(reply)" } else { "\(action)" }
            return String(text.prefix { $0 != "(" })
        }
    }

    private func part(_ revisions: [Int64], bytes: Int = 1) throws -> CopyPart {
        var events = revisions.map { revision in
            var entry = EtcdEntry()
            entry.value = [UInt8](repeating: 0, count: bytes)
            entry.modRevision = revision
            return EtcdChanges.Change(entry, isDeletion: false)
        }[...]
        let part = CopyPart(from: &events, translate: ReceivedChange.init(event:))
        return try #require(part)
    }

    @Test("A restore behind a proxy shows in a lower revision")
    mutating func lowerRevision() {
        #expect(step(.read(1)) == ["readRevision"])
        #expect(Set(step(.revisionRead(.success(9), connection: 1))) == ["retire", "startTimer"])
        #expect(step(.write(2)) == [])
    }

    @Test("Impossible revisions end the copy", arguments: [[10], [12, 11], [Int64.min], [Int64.max]])
    mutating func impossible(revisions: [Int64]) throws {
        #expect(step(.part(1, try part(revisions))) == ["failed", "abandon"])
        #expect(step(.write(2)) == ["failed"])
    }

    @Test("The watch waits for a large part, and for many small ones")
    mutating func backpressure() throws {
        #expect(step(.part(1, try part([11], bytes: 100_000))) == ["store"])
        #expect(step(.stored(through: 11, .success(()))) == ["proceed"])
        for revision in Int64(12)..<76 { #expect(step(.part(2, try part([revision]))) == ["store", "proceed"]) }
        #expect(step(.part(3, try part([76]))) == ["store"])
    }

    @Test("A deletion proves nothing if the put before it is compacted")
    mutating func compactedAnchor() throws {
        var changes = try part([11, 12])
        changes.events[1].isDeletion = true
        let inputs: [FollowerCore.Input] = [
            .part(1, changes), .stored(through: 12, .success(())), .watchEnded, .tick(.reconnect),
            .connected(.success(2)), .entryRead(.success(nil)), .entryRead(.failure(.compacted)),
        ]
        for input in inputs { _ = step(input) }
        #expect("\(core.phase)" == "comparing(isAtNewest: false, connection: 2)")
    }

    @Test("A write that has changed nothing gets past a revision of other keys")
    mutating func unchanged() {
        _ = step(.written(1, .init(connection: 1, number: 1), .success(.init(revision: 11, succeeded: true))))
        for _ in 0..<2 { #expect(step(.tick(.waiters)) == ["startTimer"]) }
        #expect(step(.tick(.waiters), now: .seconds(1)) == ["writeMark", "startTimer"])
    }

    @Test("A read gets past a revision of other keys at once, and without a write")
    mutating func progress() {
        _ = step(.progressIsOrdered(connection: 1))
        _ = step(.read(1))
        #expect(step(.revisionRead(.success(11), connection: 1)) == ["requestProgress", "startTimer"])
        #expect(step(.part(2, CopyPart(progress: 11))) == ["store", "proceed"])
        #expect(step(.stored(through: 11, .success(()))) == ["proceed"])
        // etcd ignores the next requests.
        _ = step(.read(3))
        _ = step(.revisionRead(.success(12), connection: 1))
        _ = step(.tick(.waiters))
        #expect(step(.tick(.waiters)) == ["requestProgress", "startTimer"])
        #expect(step(.tick(.waiters), now: .seconds(1)) == ["requestProgress", "writeMark", "startTimer"])
    }

    @Test("Behind a proxy that ignores progress requests, a read waits no longer than without them")
    mutating func ignoredProgress() {
        let inputs: [FollowerCore.Input] = [
            .progressIsOrdered(connection: 1), .read(1), .revisionRead(.success(11), connection: 1), .tick(.waiters),
        ]
        for input in inputs { _ = step(input) }
        #expect(step(.tick(.waiters)).contains("writeMark"))
    }

    @Test("Progress is trusted from the releases that order it")
    func versions() {
        let all = ["3.3.27", "3.4.30", "3.4.31", "3.5.12", "3.5.13", "3.6.0-rc.1", "4.0.0", "3.5", "x"]
        let trusted = all.filter { EtcdVersion($0)?.hasOrderedProgress == true }
        #expect(trusted == ["3.4.31", "3.5.13", "3.6.0-rc.1", "4.0.0"])
    }

    @Test("A stop fails the waiting requests")
    mutating func stop() {
        _ = step(.read(1))
        _ = step(.written(2, .init(connection: 1, number: 1), .success(.init(revision: 11, succeeded: true))))
        #expect(step(.stop) == ["failed", "failed"])
    }
}
