internal import CSchedulerABI
internal import Glibc
internal import Synchronization

/// The right to call one copy of a library.
///
/// A library is called from one thread at a time, and strategies are created on other threads than they decide on. So
/// each strategy has a copy of its library with global variables of its own, which another one uses after it.
final class LibraryCopy: Sendable {
    let image: PluginImage

    fileprivate init(_ image: PluginImage) { self.image = image }

    deinit { PluginImage.giveBack(image) }
}

/// A loaded shared library and its exported constant.
///
/// Libraries are never unloaded, because Swift code does not support it. So the number of copies is limited, and they
/// are used again.
@safe struct PluginImage: @unchecked Sendable {
    /// Largest number of copies of libraries that one process loads.
    static let imagesMax = 64
    private static let symbol = "martlet_scheduler_plugin"
    private static let copies = Mutex(Copies())

    private struct Copies {
        /// How many there are of each library, by its SHA-256.
        var counts: [String: Int] = [:]
        /// Those that no strategy uses.
        var idle: [String: [PluginImage]] = [:]
    }

    /// The oldest minor version of the interface that is accepted.
    private static let minorMin: Int32 = 4
    /// The constant may end after `get_extension`.
    private static let sizeMin = 120

    /// A copy of the constant. Fields that the library's version of the interface lacks are nil.
    let table: martlet_scheduler_plugin
    let sha256: String
    let id: String
    let version: String

    /// Loads an open file, unless there is an idle copy of the same bytes, and validates its exported constant.
    static func load(_ file: consuming PluginFile, as id: String) throws(PluginRefusal) -> LibraryCopy {
        let sha256 = file.sha256
        let (idle, others) = try copies.withLock { copies throws(PluginRefusal) in
            if let idle = copies.idle[sha256]?.popLast() { return (idle as PluginImage?, 0) }
            guard copies.counts.values.reduce(0, +) < imagesMax else {
                throw refuse(id, "would be library number \(imagesMax + 1) of this process; restart it")
            }
            let others = copies.counts[sha256] ?? 0
            copies.counts[sha256] = others + 1
            return (nil, others)
        }
        if let idle {
            let copy = LibraryCopy(idle)
            guard idle.id == id else { throw refuse(id, "calls itself \(idle.id)") }
            return copy
        }
        do throws(PluginRefusal) {
            return LibraryCopy(try PluginImage(file, id, isFirst: others == 0))
        } catch {
            copies.withLock { $0.counts[sha256, default: 1] -= 1 }
            throw error
        }
    }

    fileprivate static func giveBack(_ image: PluginImage) {
        copies.withLock { $0.idle[image.sha256, default: []].append(image) }
    }

    private static func refuse(_ id: String, _ why: String) -> PluginRefusal {
        PluginRefusal(id: id, reason: "strategy \(id) \(why)")
    }

    /// - Parameter isFirst: Whether there is no other copy. The loader takes a second one from the same file for the
    ///   first.
    private init(_ file: borrowing PluginFile, _ id: String, isFirst: Bool) throws(PluginRefusal) {
        // Duplicates the descriptor and keeps it open. The loader identifies libraries by path, so a path must
        // never refer to another file later.
        let descriptor = isFirst ? fcntl(file.descriptor, F_DUPFD_CLOEXEC, 0) : file.copyInMemory()
        guard descriptor >= 0 else {
            throw Self.refuse(id, "can't be loaded: \(PluginFile.describe(errno))")
        }
        let path = "/proc/self/fd/\(descriptor)"
        guard let handle = unsafe dlopen(path, RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE) else {
            let why = unsafe dlerror().map { unsafe String(cString: $0) } ?? "no reason given"
            close(descriptor)
            throw Self.refuse(id, "can't be loaded: \(why)")
        }
        guard let address = unsafe dlsym(handle, Self.symbol) else {
            throw Self.refuse(id, "exports no \(Self.symbol)")
        }
        sha256 = file.sha256
        if let problem = unsafe Self.problem(about: UnsafeRawPointer(address)) { throw Self.refuse(id, problem) }
        unsafe table = Self.copy(of: address)
        guard unsafe table.create != nil, unsafe table.score != nil else {
            throw Self.refuse(id, "lacks create or score")
        }
        guard let name = unsafe Self.text(table.id), let version = unsafe Self.text(table.version) else {
            throw Self.refuse(id, "has no id or version of at most \(Self.textBytesMax) bytes")
        }
        (self.id, self.version) = (name, version)
        guard name == id else { throw Self.refuse(id, "calls itself \(name)") }
        if let connect = unsafe table.connect { unsafe connect(HostServices.connection(for: id)) }
    }

    /// Copies as much of the constant as the library and this version of the interface have.
    private static func copy(of address: UnsafeRawPointer) -> martlet_scheduler_plugin {
        var table = unsafe martlet_scheduler_plugin()
        // Its first field is its size, which was checked.
        let size = unsafe Int(address.loadUnaligned(as: UInt32.self))
        unsafe withUnsafeMutableBytes(of: &table) { copy in
            unsafe copy.copyMemory(
                from: UnsafeRawBufferPointer(start: address, count: min(size, copy.count)))
        }
        return unsafe table
    }

    /// Returns what is wrong with the beginning of an exported constant, or nil. Later versions only append to it.
    private static func problem(about address: UnsafeRawPointer) -> String? {
        func number<Number: FixedWidthInteger & BitwiseCopyable>(_ offset: Int) -> Number {
            unsafe address.loadUnaligned(fromByteOffset: offset, as: Number.self)
        }
        guard number(4) as UInt32 == MARTLET_SCHEDULER_MAGIC else {
            return "is no scheduling strategy: its magic number is wrong"
        }
        let (major, minor) = (Int32(number(8) as UInt16), Int32(number(10) as UInt16))
        let (hostMajor, hostMinor) = (MARTLET_SCHEDULER_ABI_MAJOR, MARTLET_SCHEDULER_ABI_MINOR)
        guard major == hostMajor, minor <= hostMinor else {
            return "speaks version \(major).\(minor) of the interface, "
                + "the server \(hostMajor).\(hostMinor)"
        }
        guard minor >= minorMin else {
            return "was built for version \(major).\(minor) of the interface, and the server needs "
                + "\(major).\(minorMin) or later: rebuild it with the current martlet_scheduler.h, "
                + "or in Rust with abi_minor \(minorMin)"
        }
        let size: UInt32 = number(0)
        return size < sizeMin ? "exports a constant of \(size) bytes, which is too short" : nil
    }

    private static let textBytesMax = 63

    private static func text(_ start: UnsafePointer<CChar>?) -> String? {
        guard let start = unsafe start else { return nil }
        let count = unsafe strnlen(start, textBytesMax + 1)
        guard count > 0, count <= textBytesMax else { return nil }
        return unsafe String(validatingCString: start)
    }
}
