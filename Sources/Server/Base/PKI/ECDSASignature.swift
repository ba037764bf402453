internal import COpenSSL

/// Converts ECDSA signatures between DER and the concatenation of r and s.
enum ECDSASignature {
    static func plain(fromDER der: [UInt8], _ curve: KeyKind.Curve) throws(PKIError) -> [UInt8] {
        ERR_clear_error()
        let signature = unsafe der.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return unsafe d2i_ECDSA_SIG(nil, &start, bytes.count)
        }
        guard let signature = unsafe signature else { throw .failed(popOpenSSLError()) }
        defer { unsafe ECDSA_SIG_free(signature) }
        var r = [UInt8](repeating: 0, count: curve.byteCount)
        var s = r
        guard unsafe BN_bn2binpad(ECDSA_SIG_get0_r(signature), &r, Int32(r.count)) == r.count,
            unsafe BN_bn2binpad(ECDSA_SIG_get0_s(signature), &s, Int32(s.count)) == s.count
        else {
            throw .failed("ECDSA signature of another curve")
        }
        return r + s
    }

    /// Returns nil if `plain` has another length than that of two numbers.
    static func der(fromPlain plain: [UInt8], _ curve: KeyKind.Curve) -> [UInt8]? {
        let half: Int = curve.byteCount
        guard plain.count == 2 * half, let signature = unsafe ECDSA_SIG_new() else { return nil }
        defer { unsafe ECDSA_SIG_free(signature) }
        let r = unsafe BN_bin2bn(Array(plain[..<half]), Int32(half), nil)
        let s = unsafe BN_bin2bn(Array(plain[half...]), Int32(half), nil)
        // Transfers the ownership of both numbers.
        guard unsafe ECDSA_SIG_set0(signature, r, s) == 1 else {
            unsafe BN_free(r)
            unsafe BN_free(s)
            return nil
        }
        var start: UnsafeMutablePointer<UInt8>?
        let count = unsafe i2d_ECDSA_SIG(signature, &start)
        guard count > 0, let bytes = unsafe start else { return nil }
        defer { unsafe CRYPTO_free(bytes, nil, 0) }
        return unsafe Array(UnsafeBufferPointer(start: bytes, count: Int(count)))
    }
}
