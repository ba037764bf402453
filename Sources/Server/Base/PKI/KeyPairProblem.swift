internal import COpenSSL
import Encodings

extension Certificate {
    /// Returns why a server cannot use a key with this certificate; nil if it can. Any kind of key is compared.
    ///
    /// - Returns: The text of Go's package `crypto/tls`, which Kubernetes shows.
    /// - Throws: ``PKIError/unreadable(_:)`` if there is no private key in the PEM text.
    public func problem(withKey pem: [UInt8]) throws(PKIError) -> String? {
        let key: OpaquePointer = try unsafe PEMText.firstPrivateKey(in: pem)
        defer {
            unsafe EVP_PKEY_free(key)
            ERR_clear_error()
        }
        guard let own = unsafe X509_get0_pubkey(handle.raw) else {
            throw .unreadable("certificate without a usable key: \(popOpenSSLError())")
        }
        guard unsafe EVP_PKEY_get_base_id(own) == EVP_PKEY_get_base_id(key) else {
            return "private key type does not match public key type"
        }
        return unsafe X509_check_private_key(handle.raw, key) == 1 ? nil : "private key does not match public key"
    }
}

extension CertificateRequest {
    /// Returns why the signature of a PEM certificate request is not that of its own key; nil if it is, or if the
    /// request cannot be read.
    ///
    /// - Returns: The text of Go's package `crypto/x509`, which Kubernetes shows.
    public static func signatureProblem(of pem: [UInt8]) -> String? {
        guard let block = PEMText(pem, isLenient: false).blocks.first else { return nil }
        let raw = unsafe block.bytes.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return unsafe d2i_X509_REQ(nil, &start, bytes.count)
        }
        defer { ERR_clear_error() }
        guard let raw = unsafe raw else { return nil }
        defer { unsafe X509_REQ_free(raw) }
        guard let key = unsafe X509_REQ_get0_pubkey(raw), unsafe X509_REQ_verify(raw, key) != 1 else { return nil }
        switch unsafe EVP_PKEY_get_base_id(key) {
        case EVP_PKEY_RSA: return "crypto/rsa: verification error"
        case EVP_PKEY_EC: return "x509: ECDSA verification failure"
        case EVP_PKEY_ED25519: return "x509: Ed25519 verification failure"
        default: return "x509: cannot verify signature: algorithm unimplemented"
        }
    }
}
