internal import StoreCore

/// What readers get in place of a value that a ``ValueEncryption`` cannot make an object of.
public enum UndecodableValue {
    /// No protobuf message begins with a zero byte.
    private static let prefix: [UInt8] = [0] + Array("undecodable:".utf8)

    public static func bytes(reason: String) -> [UInt8] { prefix + Array(reason.utf8) }

    /// Returns why the value is undecodable; nil if the bytes are any other value.
    public static func reason(in bytes: RawSpan) -> String? {
        guard bytes.starts(with: prefix) else { return nil }
        return String(decoding: [UInt8](bytes).dropFirst(prefix.count), as: UTF8.self)
    }
}

/// What the copy of an etcd stores for a value that could not be read when it arrived.
package enum UntranslatedValue {
    /// Precedes etcd's bytes. No object and no encrypted value begins with a zero byte.
    package static let prefix: [UInt8] = [0] + Array("etcd:".utf8)
}

extension RawSpan {
    package func starts(with prefix: [UInt8]) -> Bool {
        guard byteCount >= prefix.count else { return false }
        for index in prefix.indices {
            guard unsafe unsafeLoad(fromByteOffset: index, as: UInt8.self) == prefix[index] else { return false }
        }
        return true
    }
}
