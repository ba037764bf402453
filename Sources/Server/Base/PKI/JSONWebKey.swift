internal import COpenSSL
import Encodings

extension PublicKey {
    /// Returns the key as a JSON object (RFC 7517), with its members in go-jose's order.
    public func jsonWebKey() throws(PKIError) -> String {
        let id = try keyID()
        let algorithm: String = "\"alg\":\"\(try tokenAlgorithm().rawValue)\""
        let start = "{\"use\":\"sig\",\"kty\":\"\(kind == .rsa ? "RSA" : "EC")\",\"kid\":\"\(id)\","
        guard case .ecdsa(let curve) = kind else {
            let modulus = Base64.encodeForURL(try number(OSSL_PKEY_PARAM_RSA_N))
            let exponent = Base64.encodeForURL(try number(OSSL_PKEY_PARAM_RSA_E))
            return start + "\(algorithm),\"n\":\"\(modulus)\",\"e\":\"\(exponent)\"}"
        }
        let x = Base64.encodeForURL(try number(OSSL_PKEY_PARAM_EC_PUB_X, byteCount: curve.byteCount))
        let y = Base64.encodeForURL(try number(OSSL_PKEY_PARAM_EC_PUB_Y, byteCount: curve.byteCount))
        return start + "\"crv\":\"\(curve.rawValue)\",\(algorithm),\"x\":\"\(x)\",\"y\":\"\(y)\"}"
    }

    /// Returns the response body of `/openid/v1/jwks`.
    public static func jsonWebKeySet(_ keys: [PublicKey]) throws(PKIError) -> String {
        var texts: [String] = []
        for key in keys { texts.append(try key.jsonWebKey()) }
        return "{\"keys\":[" + texts.joined(separator: ",") + "]}"
    }

    /// - Parameter byteCount: Pads with leading zeros to this length; nil for the shortest form.
    private func number(_ name: String, byteCount: Int? = nil) throws(PKIError) -> [UInt8] {
        ERR_clear_error()
        var number: OpaquePointer?
        guard unsafe EVP_PKEY_get_bn_param(handle.raw, name, &number) == 1 else {
            throw .failed("key parameter \(name): \(popOpenSSLError())")
        }
        defer { unsafe BN_free(number) }
        let count = unsafe byteCount ?? (Int(BN_num_bits(number)) + 7) / 8
        var bytes = [UInt8](repeating: 0, count: count)
        guard unsafe BN_bn2binpad(number, &bytes, Int32(count)) == count else {
            throw .failed("key parameter \(name) is too large")
        }
        return bytes
    }
}
