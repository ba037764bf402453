internal import CZlib
import Glibc
import Posix

/// Reads or writes a file or a pipe in order, with or without gzip.
@safe final class FileStream {
    enum Mode: String {
        /// Expands the input if it is compressed.
        case read = "rb"
        case write = "wbT"
        case compress = "wb3"
    }

    private let name: String
    let descriptor: Int32
    /// Valid from init to deinit.
    private let file: gzFile

    private static let chunkBytes: Int = 256 * 1024

    /// - Parameter descriptor: The result of the system call that has just opened it. The stream closes it.
    init(_ descriptor: Int32, _ mode: Mode, name: String) throws(FileError) {
        guard descriptor >= 0 else { throw FileError(mode == .read ? "read" : "write", name) }
        guard let file = unsafe gzdopen(descriptor, mode.rawValue) else {
            close(descriptor)
            throw FileError("open", name)
        }
        self.name = name
        self.descriptor = descriptor
        unsafe self.file = unsafe file
    }

    convenience init(reading path: String) throws(FileError) {
        try self.init(path == "-" ? dup(STDIN_FILENO) : unsafe open(path, O_RDONLY | O_CLOEXEC), .read, name: path)
    }

    /// Creates a file without a name, which disappears with the stream and its mappings, even after a kill.
    convenience init(temporaryIn directory: String, _ mode: Mode) throws(FileError) {
        var template = Array("\(directory)/.martlet-XXXXXX".utf8CString)
        let descriptor = unsafe mkstemp(&template)
        if descriptor >= 0 { unsafe unlink(template) }
        try self.init(descriptor, mode, name: "a temporary file in \(directory)")
    }

    deinit { unsafe gzclose(file) }

    /// A path that opens the same file again.
    var path: String { "/proc/self/fd/\(descriptor)" }

    var isCompressed: Bool { unsafe gzdirect(file) == 0 }

    /// Whether compressed input was malformed, cut off, or had a wrong checksum.
    var isDamaged: Bool { status != Z_OK }

    private var status: Int32 {
        var code = Z_OK
        _ = unsafe gzerror(file, &code)
        return code
    }

    /// Returns nil at the end and at damage.
    func read(upTo count: Int = chunkBytes) throws(FileError) -> [UInt8]? {
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            filled = max(0, Int(unsafe gzread(file, buffer.baseAddress, UInt32(count))))
        }
        guard status != Z_ERRNO else { throw FileError("read", name) }
        return bytes.isEmpty ? nil : bytes
    }

    func write(_ bytes: [UInt8]) throws(FileError) {
        guard unsafe gzwrite(file, bytes, UInt32(bytes.count)) == bytes.count else { throw FileError("write", name) }
    }

    /// Writes what is buffered, and the end of the compressed data.
    func finish() throws(FileError) {
        guard unsafe gzflush(file, Z_FINISH) == Z_OK else { throw FileError("write", name) }
    }
}
