import Glibc

extension Files {
    private static let pieceBytes = 65_536

    /// Returns the next bytes of an open file; none at its end.
    package static func piece(of file: Int32, _ path: String) throws(FileError) -> [UInt8] {
        var failed = false
        let bytes = unsafe [UInt8](unsafeUninitializedCapacity: pieceBytes) { buffer, count in
            let found = unsafe Glibc.read(file, buffer.baseAddress, buffer.count)
            failed = found < 0
            count = max(found, 0)
        }
        if failed, errno == EINTR { return try piece(of: file, path) }
        if failed { throw FileError("read", path) }
        return bytes
    }

    package static func append(_ bytes: [UInt8], to file: Int32, _ path: String) throws(FileError) {
        var written = 0
        while written < bytes.count {
            let count = unsafe bytes.withUnsafeBytes {
                unsafe Glibc.write(file, $0.baseAddress.map { unsafe $0 + written }, $0.count - written)
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw FileError("write", path) }
            written += count
        }
    }
}
