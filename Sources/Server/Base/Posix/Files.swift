import Glibc

/// An error of a system call on a file.
package struct FileError: Error, CustomStringConvertible {
    let operation: String
    package let path: String
    package let code: Int32

    package init(_ operation: String, _ path: String) {
        self.operation = operation
        self.path = path
        code = errno
    }

    package var isDiskFull: Bool { code == ENOSPC || code == EDQUOT }

    /// `no such file or directory`
    package var reason: String {
        let text = unsafe String(cString: strerror(code))
        return text.prefix(1).lowercased() + text.dropFirst()
    }

    package var description: String {
        let reason = unsafe String(cString: strerror(code))
        return "cannot \(operation) \(path): \(reason)"
    }
}

/// What makes an open file or directory survive a power failure.
package struct FileSync: Sendable {
    package static let durable = FileSync { fsync($0) == 0 }
    /// For files that end with their process or test.
    package static let skipped = FileSync { _ in true }

    let succeeds: @Sendable (_ descriptor: Int32) -> Bool
}

/// Reads and writes small files as a whole: certificates, keys, configuration.
package enum Files {
    /// Largest file that is read.
    private static let bytesMax = 16 * 1024 * 1024

    package static func exists(_ path: String) -> Bool { unsafe access(path, F_OK) == 0 }

    /// Whether there is a regular file.
    package static func isFile(_ path: String) -> Bool {
        var status = stat()
        return unsafe stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Creates a directory and its parents, accessible by the owner only. Syncs them, so that they survive a
    /// power failure.
    package static func makeDirectory(_ path: String, sync: FileSync = .durable) throws(FileError) {
        if isDirectory(path) { return }
        if let slash = path.lastIndex(of: "/"), slash != path.startIndex {
            try makeDirectory(String(path[..<slash]), sync: sync)
        }
        // Another process may have created it meanwhile.
        guard unsafe mkdir(path, 0o700) == 0 || errno == EEXIST && isDirectory(path) else {
            throw FileError("make directory", path)
        }
        try syncDirectory(of: path, sync)
    }

    private static func syncDirectory(of path: String, _ sync: FileSync) throws(FileError) {
        let parent = directory(of: path)
        let file = unsafe open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard file >= 0 else { throw FileError("open", parent) }
        defer { close(file) }
        guard sync.succeeds(file) else { throw FileError("sync", parent) }
    }

    /// Returns the parent directory of a file or directory.
    package static func directory(of path: String) -> String {
        guard let slash = path.lastIndex(of: "/") else { return "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    package static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return unsafe stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    package static func read(_ path: String) throws(FileError) -> [UInt8] { try read(path, bytesMax: bytesMax) }

    package static func read(_ path: String, bytesMax: Int) throws(FileError) -> [UInt8] {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw FileError("read", path) }
        defer { close(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 65_536)
        while bytes.count < bytesMax {
            let count = unsafe chunk.withUnsafeMutableBytes { unsafe Glibc.read(file, $0.baseAddress, $0.count) }
            guard count >= 0 else { throw FileError("read", path) }
            if count == 0 { return bytes }
            bytes.append(contentsOf: chunk[..<count])
        }
        errno = EFBIG
        throw FileError("read", path)
    }

    /// Replaces a file atomically: writes a temporary file, syncs it and renames it. The result survives a
    /// power failure.
    package static func write(_ bytes: [UInt8], to path: String, sync: FileSync = .durable) throws(FileError) {
        let temporary = path + ".new"
        let file = unsafe open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw FileError("write", temporary) }
        defer { close(file) }
        try append(bytes, to: file, temporary)
        guard sync.succeeds(file) else { throw FileError("sync", temporary) }
        guard unsafe rename(temporary, path) == 0 else { throw FileError("rename", temporary) }
        try syncDirectory(of: path, sync)
    }

    /// Returns the names of the entries of a directory.
    package static func names(in directory: String) throws(FileError) -> [String] {
        guard let listing = unsafe opendir(directory) else { throw FileError("read", directory) }
        defer { unsafe closedir(listing) }
        var names: [String] = []
        while let entry = unsafe readdir(listing) {
            // The name ends with a null byte within the entry.
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) {
                unsafe String(cString: UnsafeRawPointer($0).assumingMemoryBound(to: CChar.self))
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }

    package static func remove(_ path: String) throws(FileError) {
        guard unsafe unlink(path) == 0 else { throw FileError("remove", path) }
    }

    /// Returns the absolute path, so that printed paths work in every directory.
    package static func absolute(_ path: String) -> String {
        guard !path.hasPrefix("/") else { return path }
        guard let here = unsafe getcwd(nil, 0) else { return path }
        defer { unsafe free(here) }
        let trimmed = path.hasPrefix("./") ? String(path.dropFirst(2)) : path
        return unsafe String(cString: here) + "/" + trimmed
    }

    /// Follows symbolic links. Returns a path that does not exist unchanged.
    package static func resolved(_ path: String) -> String {
        guard let real = unsafe realpath(path, nil) else { return path }
        defer { unsafe free(real) }
        return unsafe String(cString: real)
    }

    /// The addresses of this machine's network interfaces; empty if the kernel returns an error.
    package static var hostAddresses: [String] {
        var first: UnsafeMutablePointer<ifaddrs>?
        guard unsafe getifaddrs(&first) == 0 else { return [] }
        defer { unsafe freeifaddrs(first) }
        var found: [String] = []
        var next = unsafe first
        while let interface = unsafe next {
            // The list is valid until it is freed. The address family determines the size of each address.
            if let text = unsafe interface.pointee.ifa_addr.flatMap({ unsafe numeric($0) }) {
                found.append(text)
            }
            unsafe next = interface.pointee.ifa_next
        }
        return found
    }

    /// Returns `192.0.2.1` or `2001:db8::1`; nil for other families and for link-local addresses.
    private static func numeric(_ address: UnsafeMutablePointer<sockaddr>) -> String? {
        let bytes: Int
        switch unsafe Int32(address.pointee.sa_family) {
        case AF_INET: bytes = MemoryLayout<sockaddr_in>.size
        case AF_INET6: bytes = MemoryLayout<sockaddr_in6>.size
        default: return nil
        }
        var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
        let failed = unsafe getnameinfo(
            address, socklen_t(bytes), &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST)
        guard failed == 0 else { return nil }
        let bytesOfText = text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        let host = String(decoding: bytesOfText, as: UTF8.self)
        return host.contains("%") ? nil : host
    }

    /// The directory of the running program.
    package static var programDirectory: String {
        var buffer = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = unsafe buffer.withUnsafeMutableBytes {
            unsafe readlink("/proc/self/exe", $0.baseAddress!.assumingMemoryBound(to: CChar.self), $0.count)
        }
        guard count > 0 else { return "." }
        let path = String(decoding: buffer[..<count], as: UTF8.self)
        return path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
    }
}
