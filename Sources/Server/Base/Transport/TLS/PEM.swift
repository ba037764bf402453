internal import COpenSSL
import PKI

extension [Certificate] {
    /// - Throws: ``TLSError/unusableIdentity(_:)`` if there is no certificate, or one is damaged.
    init(pem: [UInt8], called name: String) throws(TLSError) {
        do throws(PKIError) { self = try Certificate.all(pem: pem) } catch {
            throw .unusableIdentity("\(name): \(error)")
        }
        guard !isEmpty else { throw .unusableIdentity("\(name): no usable PEM certificate") }
    }
}

/// Returns a BIO that reads a copy of `bytes`; the caller frees it.
func memoryBIO(_ bytes: [UInt8]) -> OpaquePointer? {
    ERR_clear_error()
    guard let bio = unsafe BIO_new(BIO_s_mem()) else { return nil }
    let count = unsafe bytes.withUnsafeBytes {
        unsafe BIO_write(bio, $0.baseAddress, Int32($0.count))
    }
    guard count == bytes.count else {
        unsafe BIO_free(bio)
        return nil
    }
    return unsafe bio
}
