import Foundation
import SeededRandomness
import Testing

@testable import Etcd

/// `Cases/small.db` is a snapshot of etcd 3.5 with a key that was put twice, one that was deleted, and two others.
@Suite("A snapshot of an etcd")
struct EtcdSnapshotTests {
    private static let path = URL(filePath: #filePath).deletingLastPathComponent().path + "/Cases/small.db"

    private static func read(_ path: String = path) throws -> (revision: Int64, entries: [EtcdEntry]) {
        let snapshot = try EtcdSnapshot(contentsOf: path)
        var entries: [EtcdEntry] = []
        try snapshot.forEachEntry { entries.append($0) }
        #expect(entries.count == snapshot.count)
        return (snapshot.revision, entries)
    }

    @Test func hasTheNewestVersionOfEachKey() throws {
        let (revision, entries) = try Self.read()
        #expect(revision == 7)
        #expect(
            entries.map { String(decoding: $0.key, as: UTF8.self) } == [
                "/other/key", "/registry/example.com/trees/shop/oak", "/registry/ranges/servicenodeports",
            ])
        let ports = try #require(entries.last)
        #expect(ports.value == Array("second".utf8))
        #expect((ports.createRevision, ports.modRevision, ports.version) == (2, 4, 2))
    }

    /// A copy of the file of a stopped etcd has no digest at its end.
    @Test func isReadWithoutADigest() throws {
        try Self.withCopy {
            $0.removeLast(32)
        } body: { path in
            let count = try Self.read(path).entries.count
            #expect(count == 3)
        }
    }

    @Test(arguments: [0, 100, 5000, 20_000, 28_700]) func isRefusedIfAByteIsWrong(_ offset: Int) throws {
        try Self.withCopy {
            $0[offset] ^= 1
        } body: { path in
            #expect(throws: SnapshotError("its digest does not agree with its contents")) { _ = try Self.read(path) }
        }
    }

    /// Without a digest, damage is not always found, but never followed out of the file or in circles.
    @Test func doesNoHarmWhateverIsInIt() throws {
        let whole = try Data(contentsOf: URL(filePath: Self.path)).dropLast(32)
        var generator = SeededRandom(seed: Seeds.one(1))
        for _ in 0..<300 {
            try Self.withCopy { copy in
                copy = whole
                for _ in 0..<8 {
                    copy[Int.random(in: 0..<copy.count, using: &generator)] = .random(in: 0...255, using: &generator)
                }
            } body: { path in
                do { _ = try Self.read(path) } catch { #expect(error is SnapshotError) }
            }
        }
    }

    /// Forty branch pages that each name the next one twice lead to 2^40 leaves.
    @Test func isRefusedIfPagesAreShared() throws {
        func little(_ number: Int, bytes: Int) -> [UInt8] { (0..<bytes).map { UInt8(number >> (8 * $0) & 0xff) } }
        func page(_ flags: Int, count: Int, _ body: [UInt8]) -> [UInt8] {
            let used = little(0, bytes: 8) + little(flags, bytes: 2) + little(count, bytes: 6) + body
            return used + [UInt8](repeating: 0, count: 512 - used.count)
        }
        var meta =
            [0xED0C_DAED, 2, 512, 0].flatMap { little($0, bytes: 4) }
            + [1, 0, 0, 0, 1].flatMap { little($0, bytes: 8) }
        let sum = meta.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        meta += little(Int(truncatingIfNeeded: sum), bytes: 8)
        let branches = (2...41).flatMap { next in
            page(1, count: 2, [0, next, 0, next].flatMap { little($0, bytes: 8) })
        }
        let file = page(4, count: 0, meta) + branches + page(2, count: 0, [])
        let error = #expect(throws: SnapshotError.self) { try EtcdSnapshot(bytes: file) }
        #expect(error?.description.hasPrefix("it is damaged at byte") == true)
    }

    @Test func isToldFromOtherFiles() {
        #expect(throws: SnapshotError("it is no file of etcd's")) { try Self.read(#filePath) }
        #expect(throws: SnapshotError.self) { try Self.read("/nothing") }
    }

    private static func withCopy(_ change: (inout Data) -> Void, body: (String) throws -> Void) throws {
        var data = try Data(contentsOf: URL(filePath: path))
        change(&data)
        let file = FileManager.default.temporaryDirectory.appending(path: "etcd-\(UUID().uuidString).db")
        try data.write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        try body(file.path)
    }
}
