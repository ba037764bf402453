internal import Glibc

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
