import SeededRandomness
import Store
import StoreCore
import Synchronization
import Testing

/// The files of a stopped store, which a test changes as a failing disk or an interrupted copy would.
private struct StoredFiles {
    var bytes: [String: [UInt8]] = [:]
    /// Where the records of each segment end.
    private(set) var ends: [String: Int] = [:]

    init(_ scratch: Scratch) throws {
        for name in try scratch.names() where name.hasPrefix("member") || name == "checkpoint" {
            bytes[name] = try scratch.bytes(name)
        }
        let log = try LogFilesOnDisk(scratch)
        for name in log.names { bytes[name] = try scratch.bytes(name) }
        for record in log.records { ends[record.file] = record.end }
    }

    var newest: String { ends.keys.max() ?? "" }

    func copy() throws -> Scratch {
        let copy = try Scratch()
        for (name, content) in bytes { try copy.write(content, to: name) }
        return copy
    }

    mutating func damage(_ name: String, _ kind: Harm, _ random: inout SeededRandom) {
        guard var content = bytes[name], !content.isEmpty else { return }
        let end = min(ends[name] ?? content.count, content.count)
        let start = end - 1 - random.below(min(end, random.pick([50, 500, 5000, end])))
        switch kind {
        case .cut: content.removeLast(content.count - start)
        case .zeroed: content.replaceSubrange(start..., with: repeatElement(0, count: content.count - start))
        case .overwritten:
            for place in start..<min(end + 64, content.count) { content[place] = UInt8(random.below(256)) }
        case .flipped: content[start] ^= 1 << UInt8(random.below(8))
        case .emptied: content = []
        case .deleted: return bytes[name] = nil
        }
        bytes[name] = content
    }
}

enum Harm: CaseIterable { case cut, zeroed, overwritten, flipped, emptied, deleted }

@Suite("After a clean stop")
struct LostEndTests {
    private static func options(checkpoints: Bool = false) -> StoreOptions {
        var options = StoreOptions()
        options.disk = UnsyncedDisk()
        options.segmentBytesMin = 48 * 1024
        options.segmentBytesMax = 48 * 1024
        if checkpoints { options.checkpointBytesMin = 8 }
        return options
    }

    /// Puts and deletes keys, stops the store, and returns its entries.
    @discardableResult
    private func write(
        _ count: Int, to scratch: Scratch, checkpoints: Bool = false, _ random: inout SeededRandom
    ) async throws -> String {
        let store = try Store.open(directory: scratch.path, options: Self.options(checkpoints: checkpoints))
        defer { store.close() }
        for number in 0..<count {
            let key = "k\(random.below(60))"
            try await store.put(key, "\(number)-" + String(repeating: "v", count: random.below(900)))
            if number % 7 == 3 { try await store.delete(key) }
            if number % 90 == 89 { try await store.compact(at: store.revision) }
        }
        return try store.contents()
    }

    private func entries(_ text: String) -> Set<Substring> { Set(text.split(separator: " ")) }

    /// Checks that a store either has `expected` or is refused, and that verify and salvage agree. Returns whether it
    /// is refused.
    @discardableResult
    private func check(_ files: StoredFiles, holds expected: String) throws -> Bool {
        let copy = try files.copy()
        var isVerified = true
        do throws(LogProblem) { _ = try OfflineLog.open(copy.path).verify() } catch {
            #expect(error.kind == .damaged, "\(error)")
            isVerified = false
        }
        // A refusal changes nothing that would let the next start pass.
        for _ in 0..<2 {
            do throws(StoreError) {
                let store = try Store.open(directory: copy.path, options: Self.options())
                defer { store.close() }
                let found = try store.contents()
                #expect(isVerified && found == expected)
                return false
            } catch {
                guard case .damaged = error else { throw error }
            }
        }
        #expect(!isVerified)
        let salvage = try Salvage(directory: copy.path, options: Self.options())
        let report = salvage.report
        _ = try salvage.run()
        let named = Set(report.keys.map { String(decoding: $0.key, as: UTF8.self) })
        let left = entries(try OfflineLog.open(copy.path).text())
        let changed = Set(left.symmetricDifference(entries(expected)).map { String($0.prefix { $0 != "=" }) })
        #expect(report.problem != nil)
        #expect(report.mayHideMore || changed.isSubset(of: named), "\(changed.subtracting(named)), \(report.places)")
        return true
    }

    @Test(arguments: Harm.allCases, Seeds.of(1...30))
    func noDamageOfTheNewestSegmentGoesUnnoticed(harm: Harm, seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        let scratch = try Scratch()
        let expected = try await write([5, 200, 60][Int(seed % 3)], to: scratch, checkpoints: seed % 2 == 0, &random)
        let whole = try StoredFiles(scratch)
        #expect(try !check(whole, holds: expected))
        for _ in 0..<4 {
            var files = whole
            files.damage(whole.newest, harm, &random)
            let end = try #require(whole.ends[whole.newest])
            let isChanged = files.bytes[whole.newest]?.prefix(end) != whole.bytes[whole.newest]?.prefix(end)
            #expect(try check(files, holds: expected) == isChanged)
        }
    }

    @Test(arguments: Seeds.of(1...60))
    func noCombinationOfDamageGoesUnnoticed(seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        let scratch = try Scratch()
        let expected = try await write(random.pick([5, 200]), to: scratch, checkpoints: seed % 2 == 0, &random)
        let whole = try StoredFiles(scratch)
        for _ in 0..<10 {
            var files = whole
            let permille = random.pick([150, 400, 800])
            for name in whole.bytes.keys.sorted() where random.chance(permille: permille) {
                files.damage(name, random.pick(Harm.allCases), &random)
            }
            // Without these files, the directory is not a store. The server's served.json detects that.
            guard files.bytes.keys.contains(where: { $0 != "checkpoint" }) else { continue }
            try check(files, holds: expected)
        }
    }

    /// A copy that is updated file by file has each file from one stop or the other.
    @Test(arguments: Seeds.of(1...30))
    func filesOfTwoStopsAreNotTakenForALog(seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        let scratch = try Scratch()
        try await write(40, to: scratch, &random)
        let earlier = try StoredFiles(scratch)
        let expected = try await write(random.pick([3, 60]), to: scratch, &random)
        let later = try StoredFiles(scratch)
        for _ in 0..<8 {
            var files = later
            // The update has reached the segment in which the earlier log ends.
            for name in later.bytes.keys.sorted() where name != earlier.newest && random.chance(permille: 500) {
                files.bytes[name] = earlier.bytes[name]
            }
            try check(files, holds: expected)
        }
    }

    @Test func theRefusalNamesThePlaceAndTheCheckpointNamesTheKeys() async throws {
        var random = SeededRandom(seed: 1)
        let scratch = try Scratch()
        try await write(100, to: scratch, &random)
        let store = try Store.open(directory: scratch.path, options: Self.options(checkpoints: true))
        try await store.put("last", "1")
        store.close()
        let last = try #require(try LogFilesOnDisk(scratch).records.last { $0.text.contains("last") })
        var bytes = try scratch.bytes(last.file)
        bytes.replaceSubrange(last.offset..., with: repeatElement(0, count: bytes.count - last.offset))
        try scratch.write(last.file, bytes)
        let damage = LogDamage(offset: last.offset, reason: .lostEnd)
        #expect(throws: StoreError.damaged(file: "\(scratch.path)/\(last.file)", damage)) {
            try Store.open(directory: scratch.path)
        }
        let report = try Salvage(directory: scratch.path).report
        #expect(report.keys.map(\.key) == [.text("last")] && !report.mayHideMore)
    }

    /// Neither a crash nor an earlier version records the end.
    @Test(arguments: [Harm.cut, .zeroed, .emptied, .deleted], Seeds.each(1...2))
    func aLogWithoutARecordedEndIsCheckedAgainstItsSizeAndCheckpoint(harm: Harm, seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        let scratch = try Scratch()
        let expected = try await write(seed == 1 ? 5 : 200, to: scratch, checkpoints: true, &random)
        // Makes sure that the last stop has written a checkpoint.
        try Store.open(directory: scratch.path, options: Self.options(checkpoints: true)).close()
        var files = try StoredFiles(scratch)
        let stopped = try scratch.bytes("member")
        let read = IdentityFile(stopped.raw)
        var identity = try #require(read)
        identity.logEnd = nil
        for name in ["member", "member.copy"] { files.bytes[name] = identity.encoded() }
        #expect(try !check(files, holds: expected))
        if harm != .zeroed { files.bytes["checkpoint"] = nil }
        let whole = files.bytes
        while files.bytes == whole { files.damage(files.newest, harm, &random) }
        try check(files, holds: expected)
    }

    @Test(arguments: ["restored", "salvaged", "recovered"])
    func aLogThatACommandHasWrittenIsProtectedToo(origin: String) async throws {
        let cluster = try Cluster(3)
        for number in 0..<10 { try await cluster.put("k\(number)", "x") }
        let leader = try await cluster.leader()
        let place = try #require((0..<3).first { cluster.store($0) === leader })
        for store in cluster.stores { cluster.stop(store) }
        var scratch = cluster.scratches[place]
        switch origin {
        case "restored":
            let source = try OfflineLog.open(scratch.path)
            scratch = try Scratch()
            _ = try Restoration().run(from: source, to: scratch.path)
        case "salvaged":
            try scratch.flip("0000000001.log", at: 100)
            _ = try Salvage(directory: scratch.path).run()
        default: _ = try ForceNewCluster(directory: scratch.path).run()
        }
        let expected = try OfflineLog.open(scratch.path).text()
        var files = try StoredFiles(scratch)
        #expect(try !check(files, holds: expected))
        let (name, end) = (files.newest, try #require(files.ends[files.newest]))
        files.bytes[name]?[end - 1] ^= 1
        #expect(try check(files, holds: expected))
    }

    @Test(arguments: Harm.allCases)
    func aMemberOfThreeRejoins(harm: Harm) async throws {
        var random = SeededRandom(seed: 2)
        let cluster = try Cluster(3)
        for number in 0..<10 { try await cluster.put("k\(number)", "x") }
        try await cluster.becomeWhole()
        let store = try #require(cluster.store(1))
        let number = store.memberStatus?.me
        cluster.stop(store)
        let scratch = cluster.scratches[1]
        var files = try StoredFiles(scratch)
        let name = files.newest
        let end = try #require(files.ends[name])
        let whole = files.bytes[name]?.prefix(end)
        while files.bytes[name]?.prefix(end) == whole { files.damage(name, harm, &random) }
        try scratch.remove(name)
        if let bytes = files.bytes[name] { try scratch.write(bytes, to: name) }
        try cluster.start(1)
        #expect(cluster.damage.count == 1)
        try await cluster.becomeWhole()
        let repaired = try #require(cluster.store(1))
        #expect(repaired.memberStatus?.me != number)
        try await repaired.confirmPatiently()
        #expect(try repaired.text("k9") == "x")
    }

    @Test func aStopThatCannotRecordTheEndSaysSo() async throws {
        let scratch = try Scratch()
        let errors = ErrorCount()
        let disk = FailingDisk()
        var options = StoreOptions()
        options.disk = disk
        options.onFatalError = { _ in errors.value.add(1, ordering: .relaxed) }
        let store = try Store.open(directory: scratch.path, options: options)
        try await store.put("a", "1")
        disk.fail(.write)
        store.close()
        let count = errors.value.load(ordering: .relaxed)
        #expect(count == 1)
        #expect(try Store.open(directory: scratch.path).text("a") == "1")
    }

    @Test func aFullDiskPreventsNeitherTheRecordNorTheNextStart() async throws {
        let scratch = try Scratch()
        let disk = FailingDisk()
        var options = StoreOptions()
        options.disk = disk
        let store = try Store.open(directory: scratch.path, options: options)
        try await store.put("a", "1")
        disk.fail(.full)
        store.close()
        let stopped = try scratch.bytes("member")
        let end = IdentityFile(stopped.raw)?.logEnd
        #expect(end != nil)
        #expect(try Store.open(directory: scratch.path, options: options).text("a") == "1")
    }

    private final class ErrorCount: Sendable { let value = Atomic<Int>(0) }
}
