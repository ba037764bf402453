import Store
import Synchronization
import Testing
import Waiting

@Suite("A store that takes no more")
struct WritabilityTests {
    private final class WritabilityLog: Sendable {
        private let list = Mutex<[Writability]>([])
        func note(_ change: Writability) { list.withLock { $0.append(change) } }
        var all: [Writability] { list.withLock { $0 } }
    }

    @Test func ofAQuotaSaysSoAndHasSpaceAsSoonAsSomethingIsDeleted() async throws {
        let (scratch, told) = (try Scratch(), WritabilityLog())
        var options = StoreOptions()
        options.quotaBytes = { dataBytes in
            #expect(dataBytes == 0)
            return 10_000
        }
        options.onWritability = { told.note($0) }
        let store = try Store.open(directory: scratch.path, options: options)
        #expect(store.quotaBytes == 10_000 && store.writability == .writable)
        for number in 0..<4 {
            _ = try await store.put(.text("k\(number)"), [UInt8](repeating: 1, count: 3_000))
        }
        #expect(store.writability == .quotaExceeded && store.dataBytes > 12_000)
        try await store.delete("k0")
        #expect(store.writability == .writable && store.dataBytes < 10_000)
        #expect(told.all == [.quotaExceeded, .writable])
        store.close()
        #expect(store.writability == .closed)
    }

    @Test func compactsOldHistoryBeforeItFillsTheDisk() async throws {
        let (scratch, told) = (try Scratch(), WritabilityLog())
        var options = StoreOptions()
        options.disk = SmallDisk(bytes: 16 << 20)
        options.segmentBytesMax = options.segmentBytesMin
        options.onWritability = { told.note($0) }
        let store = try Store.open(directory: scratch.path, options: options)
        for number in 0..<400 {
            let revision = try await store.put(.text("hot"), [UInt8](repeating: 1, count: 100_000))
            #expect(store.compactedRevision.number <= (number < 30 ? 0 : revision.number - 3))
            // The maintenance thread may be slow on a busy machine.
            try await wait(while: { store.logBytes > 10 << 20 })
        }
        #expect(store.earlyCompactions > 0 && told.all.isEmpty)
        store.close()
    }

    @Test func measuresRangesAsTheQuotaDoes() async throws {
        let scratch = try Scratch()
        let store = try Store.open(directory: scratch.path)
        #expect(store.size(of: .all).keys == 0)
        for (prefix, count) in [("a/", 700), ("b/", 1), ("d/", 300)] {
            _ = try await store.propose(
                Transaction(if: [], then: (0..<count).map { .put(key: .text("\(prefix)\($0)"), value: [1]) }, else: []))
        }
        try await store.delete("a/5")
        _ = try await store.put(.text("d/99"), [UInt8](repeating: 1, count: 100_000))
        let sizes = ["a/", "b/", "c/", "d/", "e/"].map { store.size(of: .prefix(.text($0))) }
        #expect(sizes.map(\.keys) == [699, 1, 0, 300, 0])
        #expect(sizes.map(\.bytes).reduce(0, +) == store.dataBytes && sizes[3].bytes > 100_000)
        store.close()
    }

    /// Nobody compacts the store or makes space on the disk.
    @Test func ofAFullDiskHasSpaceOnceSomethingIsDeleted() async throws {
        let (scratch, told) = (try Scratch(), WritabilityLog())
        var options = StoreOptions()
        options.disk = SmallDisk(bytes: 4 << 20)
        options.segmentBytesMin = 256 * 1024
        options.segmentBytesMax = 256 * 1024
        options.onWritability = { told.note($0) }
        let store = try Store.open(directory: scratch.path, options: options)
        let value = [UInt8](repeating: 1, count: 20_000)
        var (count, refusal) = (0, StoreError?.none)
        while refusal == nil {
            do throws(StoreError) {
                _ = try await store.put(.text("k\(count)"), value)
                count += 1
            } catch { refusal = error }
        }
        #expect(refusal == .noSpace && store.writability == .diskFull && count > 50)
        for number in 0..<count { try await store.delete("k\(number)") }
        for number in 0..<count / 2 {
            let patience = Patience()
            while true {
                do throws(StoreError) {
                    _ = try await store.put(.text("again-\(number)"), value)
                    break
                } catch {
                    try #require(error == .noSpace)
                    try await patience.pause()
                }
            }
        }
        #expect(told.all.prefix(2) == [.diskFull, .writable])
        store.close()
    }
}

/// The real disk, as if it had so many bytes.
private final class SmallDisk: Disk {
    private let disk = PosixDisk()
    private let bytes: Int
    private let files = Mutex<[String: Int]>([:])

    init(bytes: Int) { self.bytes = bytes }

    func create(_ path: String, bytes: Int, isWritten: Bool) throws(StoreError) -> Int32 {
        let fits = files.withLock { files in
            let others = files.filter { $0.key != path }.values.reduce(0, +)
            guard others + bytes <= self.bytes else { return false }
            files[path] = bytes
            return true
        }
        guard fits else { throw .system(operation: "allocate", file: path, code: 28) }
        return try disk.create(path, bytes: bytes, isWritten: isWritten)
    }
    func rename(_ path: String, to other: String) throws(StoreError) {
        files.withLock { $0[other] = $0.removeValue(forKey: path) }
        try disk.rename(path, to: other)
    }
    func remove(_ path: String) throws(StoreError) {
        files.withLock { $0[path] = nil }
        try disk.remove(path)
    }
    func space(at path: String) -> DiskSpace? {
        DiskSpace(totalBytes: bytes, freeBytes: bytes - files.withLock { $0.values.reduce(0, +) })
    }
    func open(_ path: String) throws(StoreError) -> Int32 { try disk.open(path) }
    func write(_ bytes: RawSpan, to descriptor: Int32, at offset: Int) throws(StoreError) {
        try disk.write(bytes, to: descriptor, at: offset)
    }
    func sync(_ descriptor: Int32) throws(StoreError) { try disk.sync(descriptor) }
    func syncDirectory(_ path: String) throws(StoreError) { try disk.syncDirectory(path) }
}
