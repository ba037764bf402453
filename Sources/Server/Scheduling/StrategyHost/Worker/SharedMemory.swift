internal import CSchedulerABI
internal import Glibc

/// Memory that the server shares with the process of a strategy. Not safe for concurrent use.
///
/// It is as large as any cluster needs, and only what is written to takes memory.
@safe final class SharedMemory {
    static let bytesMax = 1 << 30
    /// Arrays begin after the space for one ``Call`` and one ``WorkerReport``.
    private static let arraysStart = 1 << 17
    private static let alignment = 64

    /// A call of the strategy. Pointers are offsets from the beginning of the memory.
    @safe struct Call {
        enum Function: Int32 { case create, score, narrow, order, scoreDevices }

        var function = Function.create.rawValue
        var nodes: UnsafePointer<martlet_nodes>?
        var pods: UnsafePointer<UnsafePointer<martlet_pod>?>?
        var podCount = 0
        /// The node whose devices are scored.
        var node = 0
        /// The array for the output, or the configuration.
        var data = 0
        var dataCount = 0
    }

    let descriptor: Int32
    private let base: UnsafeMutableRawPointer
    private var used = SharedMemory.arraysStart
    /// Whether an array did not fit since ``clear()``.
    private(set) var isFull = false

    /// Maps a file in memory.
    ///
    /// - Parameter descriptor: Is closed with this object.
    /// - Returns: nil, with `errno`, if it cannot be mapped.
    init?(descriptor: Int32) {
        let address = unsafe mmap(nil, Self.bytesMax, PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0)
        guard let address = unsafe address, unsafe address != MAP_FAILED else { return nil }
        self.descriptor = descriptor
        unsafe base = unsafe address
    }

    /// Creates new memory. - Returns: nil, with `errno`, if that fails.
    convenience init?() {
        let descriptor = MemoryFile.create("martlet-strategy-input")
        guard descriptor >= 0 else { return nil }
        guard ftruncate(descriptor, Self.bytesMax) == 0 else {
            close(descriptor)
            return nil
        }
        self.init(descriptor: descriptor)
    }

    deinit {
        unsafe munmap(base, Self.bytesMax)
        close(descriptor)
    }

    // MARK: Calls

    var call: Call {
        get { unsafe base.assumingMemoryBound(to: Call.self).pointee }
        set { unsafe base.assumingMemoryBound(to: Call.self).initialize(to: newValue) }
    }

    /// Text that the strategy's process adds to its response.
    static let textStart = 4096
    static let textBytesMax = arraysStart - textStart

    func writeText(_ text: String) -> Int {
        let bytes = text.utf8.prefix(Self.textBytesMax)
        unsafe UnsafeMutableRawBufferPointer(start: base + Self.textStart, count: bytes.count).copyBytes(from: bytes)
        return bytes.count
    }

    func readText(count: Int) -> String {
        let count = min(max(count, 0), Self.textBytesMax)
        return unsafe String(
            decoding: UnsafeRawBufferPointer(start: base + Self.textStart, count: count), as: UTF8.self)
    }

    // MARK: Arrays

    /// Removes all arrays.
    func clear() { (used, isFull) = (Self.arraysStart, false) }

    /// Reserves an array. - Returns: Its offset, or nil if the memory is full.
    func reserve(bytes: Int) -> Int? {
        let start = (used + Self.alignment - 1) / Self.alignment * Self.alignment
        guard bytes <= Self.bytesMax - start else {
            isFull = true
            return nil
        }
        used = start + bytes
        return start
    }

    /// Copies an array. - Returns: Its address here, or nil if the memory is full.
    @unsafe func copy<Element>(_ array: UnsafePointer<Element>, _ count: Int) -> UnsafeMutablePointer<Element>? {
        guard let start = reserve(bytes: count * MemoryLayout<Element>.stride) else { return nil }
        unsafe (base + start).copyMemory(from: array, byteCount: count * MemoryLayout<Element>.stride)
        return unsafe self.array(at: start)
    }

    /// The offset of an address in this memory.
    @unsafe func offset(of address: UnsafeRawPointer) -> Int { unsafe address - UnsafeRawPointer(base) }

    /// - Parameter offset: One that ``reserve(bytes:)`` returned here or in the other process.
    @unsafe func array<Element>(at offset: Int) -> UnsafeMutablePointer<Element> {
        unsafe (base + offset).assumingMemoryBound(to: Element.self)
    }
}

/// Files without a name, which exist as long as they are open.
enum MemoryFile {
    /// MFD_CLOEXEC.
    private static let closesOnExec: UInt32 = 1

    /// - Returns: A descriptor, or -1 with `errno`.
    static func create(_ name: String) -> Int32 {
        typealias MakeFile = @convention(c) (UnsafePointer<CChar>, UInt32) -> Int32
        // Glibc has memfd_create, but the headers show it only to C programs that ask for GNU's extensions.
        guard let function = unsafe dlsym(nil, "memfd_create") else {
            errno = ENOSYS
            return -1
        }
        return unsafe unsafeBitCast(function, to: MakeFile.self)(name, closesOnExec)
    }
}
