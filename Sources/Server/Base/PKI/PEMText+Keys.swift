internal import COpenSSL
import Encodings

extension PEMText {
    /// Largest number of keys or certificates in one text.
    static let blocksMax: Int = 1_000

    /// Returns the first private key, of any kind, as an `EVP_PKEY *` that the caller frees.
    package static func firstPrivateKey(in pem: [UInt8]) throws(PKIError) -> OpaquePointer {
        let text = PEMText(pem, isLenient: true)
        guard let block = text.blocks.first(where: \.isPrivateKey) else {
            let damaged: Block? = text.damaged.first(where: \.isPrivateKey)
            throw .unreadable(
                "no PEM private key" + (damaged.map { ": the block in line \($0.line) is damaged" } ?? ""))
        }
        // There is no prompt for a passphrase.
        let isEncrypted: Bool = block.label == "ENCRYPTED PRIVATE KEY"
        ERR_clear_error()
        if !isEncrypted, let key = unsafe block.privateKey() {
            ERR_clear_error()
            return unsafe key
        }
        let reason: String = popOpenSSLError()
        guard isEncrypted || block.hasHeaders else { throw .unreadable("damaged \(block.label): \(reason)") }
        throw .unsupported("the key is encrypted: remove its passphrase with `openssl pkey`")
    }
}

extension PEMText.Block {
    /// Returns an `EVP_PKEY *` that the caller frees; nil if the bytes are not PKCS #8, PKCS #1 or SEC 1.
    fileprivate func privateKey() -> OpaquePointer? {
        unsafe bytes.withUnsafeBufferPointer { (der: UnsafeBufferPointer<UInt8>) -> OpaquePointer? in
            var start = der.baseAddress
            return unsafe d2i_AutoPrivateKey(nil, &start, der.count)
        }
    }

    /// Returns the block's public key, or that of its private key or certificate; nil for other contents, such
    /// as EC parameters.
    func publicKey() throws(PKIError) -> PublicKey? {
        if label == "CERTIFICATE" { return try Certificate(der: bytes).publicKey }
        guard label.hasSuffix("PUBLIC KEY") || label.hasSuffix("PRIVATE KEY") else { return nil }
        ERR_clear_error()
        let raw = unsafe self.bytes.withUnsafeBufferPointer { bytes -> OpaquePointer? in
            var start = bytes.baseAddress
            guard label.hasSuffix("PUBLIC KEY") else { return unsafe privateKey() }
            // Many Go programs write a SubjectPublicKeyInfo with the label RSA PUBLIC KEY.
            if let key = unsafe d2i_PUBKEY(nil, &start, bytes.count) { return unsafe key }
            unsafe start = bytes.baseAddress
            return unsafe d2i_PublicKey(EVP_PKEY_RSA, nil, &start, bytes.count)
        }
        guard let raw = unsafe raw else {
            throw .unreadable("damaged \(label): \(popOpenSSLError())")
        }
        ERR_clear_error()
        return unsafe PublicKey(handle: try KeyHandle(owning: raw))
    }
}
