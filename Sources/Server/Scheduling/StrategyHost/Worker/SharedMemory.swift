internal import CSchedulerABI
internal import Glibc

/// Memory that the server shares with the process of a strategy. Not safe for concurrent use.
///
/// It is as large as any cluster needs, and only what is written to takes memory. The strategy can change any byte at
/// any time. So the server takes no address or size from it, and validates results after it has copied them out.
@safe final class SharedMemory {
    static let bytesMax = 1 << 30
    /// One ``Call`` comes first, then one ``WorkerReport``, then the arrays.
    private static let textStart = 4096
    static let arraysStart = 1 << 17
    private static let textBytesMax = arraysStart - textStart
    private static let comparedBytes = 2048

    /// The arguments of a call. Its pointers are valid in the strategy's process only.
    @safe struct Call {
        var nodes: UnsafePointer<martlet_nodes>?
        var pods: UnsafePointer<UnsafePointer<martlet_pod>?>?
        var podCount = 0
        /// The nodes for `rescore`.
        var dirty: UnsafePointer<UInt32>?
        var dirtyCount = 0
        /// The node whose devices are scored, or whose score is explained.
        var node = 0
        /// The offset of the array for the output, or of the configuration.
        var data = SharedMemory.arraysStart
        var dataCount = 0
    }

    private let base: UnsafeMutableRawPointer

    /// Maps a file, which may be closed afterwards. Returns nil, with `errno`, if that fails.
    init?(descriptor: Int32) {
        let address = unsafe mmap(nil, Self.bytesMax, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0)
        guard let address = unsafe address, unsafe address != MAP_FAILED else { return nil }
        unsafe base = unsafe address
    }

    deinit { unsafe munmap(base, Self.bytesMax) }

    /// Where this process has mapped it.
    var address: Int { unsafe Int(bitPattern: base) }

    var call: Call {
        get { unsafe base.assumingMemoryBound(to: Call.self).pointee }
        set { unsafe base.assumingMemoryBound(to: Call.self).initialize(to: newValue) }
    }

    func writeText(_ text: String) -> Int {
        let bytes = text.utf8.prefix(Self.textBytesMax)
        unsafe UnsafeMutableRawBufferPointer(start: base + Self.textStart, count: bytes.count).copyBytes(from: bytes)
        return bytes.count
    }

    func readText(count: Int) -> String {
        let count = min(max(count, 0), Self.textBytesMax)
        // The bytes must not change after they were validated as UTF-8.
        let bytes: [UInt8] = unsafe Array(UnsafeRawBufferPointer(start: base + Self.textStart, count: count))
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Copies bytes. Skips blocks that are already there, so that they stay in the cache of the strategy's core.
    @unsafe func write(_ source: UnsafeRawPointer, bytes: Int, at offset: Int) {
        precondition(offset >= Self.arraysStart && bytes <= Self.bytesMax - offset)
        var start = 0
        while start < bytes {
            let count = min(Self.comparedBytes, bytes - start)
            let target = unsafe base + offset + start
            if unsafe memcmp(target, source + start, count) != 0 { unsafe memcpy(target, source + start, count) }
            start += count
        }
    }

    @unsafe func array<Element>(at offset: Int) -> UnsafeMutablePointer<Element> {
        unsafe (base + offset).assumingMemoryBound(to: Element.self)
    }
}
