import APIErrors
import Store
import StoreCore
import Wire

/// Why a stored object cannot be served.
///
/// Such an object exists. Every read that includes it fails, since a client that takes it for deleted would delete
/// what belongs to it.
enum ReadProblem: Sendable, CustomStringConvertible {
    /// Its key is missing, or the key management service has not decrypted it.
    case encrypted(EncryptedValue)
    /// The bytes are not an object of the resource, in a version that can be read.
    case undecodable(String)

    /// Returns the problem that the store has found; nil if the bytes may be an object. Does not decode them.
    init?(markedIn bytes: RawSpan) {
        if let encrypted = EncryptedValue(bytes) {
            self = .encrypted(encrypted)
        } else if let reason = UndecodableValue.reason(in: bytes) {
            self = .undecodable(reason)
        } else {
            return nil
        }
    }

    var isEncrypted: Bool { if case .encrypted = self { true } else { false } }

    var description: String {
        switch self {
        case .encrypted(let value): value.problem
        case .undecodable(let reason): reason
        }
    }

    /// Returns 500, with the message of Kubernetes' store.
    func error(key: [UInt8], revision: Revision) -> APIError {
        let name = String(decoding: key, as: UTF8.self)
        let text: String =
            isEncrypted
            ? "unable to transform key \(name.quoted): \(self)"
            : "StorageError: corrupt object, Code: 7, Key: \(name), ResourceVersion: 0, "
                + "AdditionalErrorMsg: object not decodable revision=\(revision): \(self); "
                + "to remove it, delete it with the option \(DeletionParameters.ignoresStoreReadErrorName)=true"
        return APIError.internalError(text).triggered(by: .unreadableObject)
    }
}
