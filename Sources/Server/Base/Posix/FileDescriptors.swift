import Glibc

/// The open files of this process.
package enum FileDescriptors {
    private typealias CloseRange = @convention(c) (UInt32, UInt32, Int32) -> Int32
    /// `CLOSE_RANGE_CLOEXEC`
    private static let closeAtExec: Int32 = 1 << 2

    /// Marks all descriptors from `first` on to be closed by `exec`.
    static func closeAtExec(from first: Int32) throws(FileError) {
        // Needs glibc 2.34 and Linux 5.11.
        if let symbol = unsafe dlsym(nil, "close_range") {
            let closeRange = unsafe unsafeBitCast(symbol, to: CloseRange.self)
            if closeRange(UInt32(first), .max, closeAtExec) == 0 { return }
        }
        try closeEachAtExec(from: first)
    }

    /// Does the same for each open descriptor. The range of possible numbers is too large to try them all.
    static func closeEachAtExec(from first: Int32, except inherited: Set<Int32> = []) throws(FileError) {
        for descriptor in try open() where descriptor >= first && !inherited.contains(descriptor) {
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
    }

    /// The open descriptors of this process.
    package static func open() throws(FileError) -> Set<Int32> {
        let path = "/proc/self/fd"
        guard let listing = unsafe opendir(path) else { throw FileError("read", path) }
        defer { unsafe closedir(listing) }
        var descriptors: Set<Int32> = []
        while let entry = unsafe readdir(listing) {
            // The name ends with a null byte within the entry.
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) {
                unsafe String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if let descriptor = Int32(name) { descriptors.insert(descriptor) }
        }
        descriptors.remove(unsafe dirfd(listing))
        return descriptors
    }
}
