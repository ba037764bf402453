internal import CSandbox
internal import Glibc
internal import PKI

/// Why a strategy is not used. One sentence, for the status of the SchedulingPolicy.
public struct PluginRefusal: Error, Equatable, Sendable, CustomStringConvertible {
    /// The strategy's id, as requested.
    public let id: String
    public let reason: String
    /// SHA-256 of the library, if it has failed its trial.
    public internal(set) var triedDigest: String?

    public var description: String { reason }
}

extension PluginRefusal {
    /// A strategy whose filter would stop all scheduling.
    public static func placesNothing(_ id: String) -> PluginRefusal {
        PluginRefusal(
            id: id, reason: "strategy \(id) rejects every node for every pod when it is tried; fix its filter")
    }

    /// A strategy that did not return from a call.
    public static func hung(_ id: String, _ role: StrategyCalls.Role) -> PluginRefusal {
        PluginRefusal(id: id, "does not answer", role)
    }

    /// A strategy that did not return while it was created or tested itself.
    public static func stuck(_ id: String) -> PluginRefusal {
        PluginRefusal(
            id: id,
            reason: "strategy \(id) does not answer while it is loaded, so it is not used; "
                + "choose another strategy, or install a library that works")
    }

    /// Adds the consequence of the problem and what the operator can do about it.
    package init(id: String, _ problem: String, _ role: StrategyCalls.Role) {
        self.init(
            id: id,
            reason: "strategy \(id) \(problem), so \(role.consequence); "
                + "choose another strategy, or install a library that works")
    }

    /// A strategy that is not loaded because too many others did not return.
    public static func tooManySilent(_ id: String) -> PluginRefusal {
        PluginRefusal(
            id: id,
            reason: "strategy \(id) is not loaded, as too many strategies have "
                + "not answered; restart the server")
    }
}

/// The library file of a strategy. It is opened once, so that the checked and hashed file is the one that is
/// loaded.
struct PluginFile: ~Copyable {
    /// Strategies of this project have about 30 KB.
    static let bytesMax = 64 << 20
    private static let readBytes = 1 << 16

    let descriptor: Int32
    let bytes: [UInt8]
    let sha256: String

    /// Opens a file and checks its owner and permissions.
    ///
    /// - Throws: If it cannot be read, is not a regular file, is owned by neither root nor this process's user,
    ///   or is writable by others.
    init(path: String, id: String) throws(PluginRefusal) {
        func refuse(_ why: String) -> PluginRefusal {
            PluginRefusal(id: id, reason: "\(path) \(why)")
        }
        // O_NONBLOCK prevents waiting if the file is a pipe.
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else {
            throw refuse("can't be opened: \(Self.describe(errno))")
        }
        let bytes: [UInt8]
        do {
            try Self.checkOwner(of: descriptor, at: path, refuse)
            bytes = try Self.contents(descriptor, refuse)
        } catch {
            close(descriptor)
            throw error
        }
        self.bytes = bytes
        sha256 = SHA256.hexDigest(bytes)
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// Whether a file is next to the running binary, and its group can write to the binary too. `swift build` leaves
    /// both like that under the umask 002, and such a group gains nothing from changing a strategy.
    private static func isBuiltWithBinary(_ path: String, _ group: gid_t) -> Bool {
        var running = stat()
        var neighbor = stat()
        let directory = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
        guard unsafe stat("/proc/self/exe", &running) == 0, unsafe lstat("\(directory)/martlet", &neighbor) == 0
        else { return false }
        return running.st_dev == neighbor.st_dev && running.st_ino == neighbor.st_ino && running.st_gid == group
            && running.st_mode & S_IWGRP != 0
    }

    private static func checkOwner(
        of descriptor: Int32, at path: String, _ refuse: (String) -> PluginRefusal
    ) throws(PluginRefusal) {
        var status = stat()
        guard unsafe fstat(descriptor, &status) == 0 else {
            throw refuse("can't be examined: \(describe(errno))")
        }
        guard status.st_mode & S_IFMT == S_IFREG else { throw refuse("is not a regular file") }
        guard status.st_uid == 0 || status.st_uid == geteuid() else {
            throw refuse("belongs to user \(status.st_uid), not to root or the server's user")
        }
        guard status.st_mode & S_IWOTH == 0, status.st_mode & S_IWGRP == 0 || isBuiltWithBinary(path, status.st_gid)
        else {
            throw refuse("may be written to by others than its owner")
        }
        guard status.st_size <= bytesMax else {
            throw refuse("is larger than \(bytesMax >> 20) MiB")
        }
    }

    private static func contents(
        _ descriptor: Int32, _ refuse: (String) -> PluginRefusal
    ) throws(PluginRefusal) -> [UInt8] {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: readBytes)
        while true {
            let count = unsafe buffer.withUnsafeMutableBytes {
                unsafe pread(descriptor, $0.baseAddress, $0.count, bytes.count)
            }
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw refuse("can't be read: \(describe(errno))") }
            if count == 0 { return bytes }
            bytes += buffer[..<count]
            guard bytes.count <= bytesMax else { throw refuse("grows while it is read") }
        }
    }

    /// Copies the file to memory, where the loader takes it for another library.
    ///
    /// - Returns: The descriptor of the copy, or -1 with `errno`.
    func copyInMemory() -> Int32 {
        let copy = sandbox_create_memory(Int64(bytes.count))
        guard copy >= 0 else { return -1 }
        var offset: off_t = 0
        while true {
            let count = unsafe sendfile(copy, descriptor, &offset, Self.readBytes)
            if count == 0 { return copy }
            if count < 0, errno != EINTR {
                let error = errno
                close(copy)
                errno = error
                return -1
            }
        }
    }

    static func describe(_ error: Int32) -> String {
        // The text of strerror is copied before another call can overwrite it.
        unsafe strerror(error).map { unsafe String(cString: $0) } ?? "error \(error)"
    }
}
