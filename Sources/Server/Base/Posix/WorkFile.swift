import Crashes
import Glibc
import Synchronization

/// The mapped file that holds the process's ``WorkTable``. It is removed at a regular exit, and never synced.
@safe package final class WorkFile: @unchecked Sendable {
    /// The offsets of the file's parts.
    private enum Layout {
        static let version: Int = 0
        static let hasCrashed: Int = 1
        static let bootID: Range<Int> = 16..<52
        static let table: Int = 64
    }

    private static let version: UInt8 = 1
    private static var byteCount: Int { Layout.table + WorkTable.byteCount }
    private static let opened: AtomicLazyReference<WorkFile> = AtomicLazyReference()

    static var current: WorkFile? { opened.load() }

    private let path: String
    private let memory: UnsafeMutableRawPointer

    /// Records all further work of the process in a file. Does nothing if the process has such a file already.
    ///
    /// - Parameter report: Gets what the previous process has left in the file, before that is erased.
    package static func start(at path: String, report: (UncleanExit) -> Void) throws(FileError) {
        guard current == nil else { return }
        let file: Int32 = unsafe open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
        guard file >= 0 else { throw FileError("open", path) }
        // The mapping keeps the lock.
        defer { close(file) }
        guard flock(file, LOCK_EX | LOCK_NB) == 0 else { throw FileError("lock", path) }
        if let exit = uncleanExit(try Files.read(path)) { report(exit) }
        guard ftruncate(file, 0) == 0 else { throw FileError("truncate", path) }
        errno = posix_fallocate(file, 0, byteCount)
        guard errno == 0, let memory = unsafe mmap(nil, byteCount, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0),
            unsafe memory != MAP_FAILED
        else {
            let error = FileError("allocate", path)
            // The store needs whatever space is left.
            unsafe unlink(path)
            throw error
        }
        // Reading ahead would make large pages, which are written to disk as a whole.
        unsafe madvise(memory, byteCount, MADV_RANDOM)
        opened.storeIfNil(unsafe WorkFile(path: path, memory: memory)).begin()
    }

    private init(path: String, memory: UnsafeMutableRawPointer) {
        self.path = path
        unsafe self.memory = memory
    }

    private func begin() {
        for (offset, byte) in zip(Layout.bootID, Self.bootID ?? []) { store(byte, at: offset) }
        store(Self.version, at: Layout.version)
        unsafe WorkTable(memory: memory + Layout.table).install()
    }

    func remove() { unsafe unlink(path) }

    /// Runs in a signal handler.
    func recordCrash() { store(1, at: Layout.hasCrashed) }

    /// Handles SIGBUS at an address, and returns whether the access can be repeated.
    ///
    /// A write to the mapping fails if the file is truncated, if its disk fails, or if a copy-on-write file system is
    /// full. The process then continues with ordinary memory, and the outdated file is removed.
    func detach(at address: UnsafeMutableRawPointer?) -> Bool {
        let flags: Int32 = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED
        guard let address = unsafe address, unsafe address >= memory, unsafe address < memory + Self.byteCount,
            unsafe mmap(memory, Self.byteCount, PROT_READ | PROT_WRITE, flags, -1, 0) == memory
        else { return false }
        remove()
        SignalOutput.write(to: STDERR_FILENO) {
            $0.put("work in progress is not recorded until the next start: cannot write ", path)
            $0.put("\n")
        }
        return true
    }

    private func store(_ byte: UInt8, at offset: Int) {
        unsafe memory.storeBytes(of: byte, toByteOffset: offset, as: UInt8.self)
    }

    private static func uncleanExit(_ bytes: [UInt8]) -> UncleanExit? {
        guard bytes.count >= Layout.table, bytes[Layout.version] == version else { return nil }
        let cause: UncleanExit.Cause =
            if bytes[Layout.hasCrashed] != 0 {
                .fatalSignal
            } else if let bootID, !bootID.starts(with: bytes[Layout.bootID]) {
                .machineRestart
            } else {
                .kill
            }
        return UncleanExit(cause, work: WorkTable.work(in: bytes[Layout.table...]))
    }

    /// Sandboxes may hide this file.
    private static var bootID: [UInt8]? { try? Files.read("/proc/sys/kernel/random/boot_id") }
}
