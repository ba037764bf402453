internal import COpenSSL

/// One `-----BEGIN ...-----` block of a PEM text.
struct PEMBlock {
    /// Largest number of blocks in one text.
    static let countMax = 1_000

    let label: String
    let der: [UInt8]

    /// Returns every block of `pem`, in order. Skips text between blocks.
    static func all(in pem: [UInt8]) throws(PKIError) -> [PEMBlock] {
        guard let bio = unsafe memoryBIO(pem) else { throw .failed(popOpenSSLError()) }
        defer { unsafe BIO_free(bio) }
        var blocks: [PEMBlock] = []
        while let block = unsafe try next(bio) {
            guard blocks.count < countMax else { throw .unreadable("too many PEM blocks") }
            blocks.append(block)
        }
        return blocks
    }

    /// Returns the contents of the certificate blocks that Go's encoding/pem finds, except those with headers, and the
    /// lines in which the others begin. All CA files and chains are read this way.
    ///
    /// For compatibility, it also takes a byte order mark, the old label, and what OpenSSL ignores at the end of a line.
    static func certificates(in pem: [UInt8]) -> (found: [[UInt8]], skippedLines: [Int]) {
        let labels: [String] = ["CERTIFICATE", "X509 CERTIFICATE"]
        let markers: [(begin: [UInt8], end: [UInt8])] = labels.map {
            (Array("-----BEGIN \($0)-----".utf8), Array("-----END \($0)-----".utf8))
        }
        var found: [[UInt8]] = []
        var skippedLines: [Int] = []
        var body: [UInt8] = []
        var end: [UInt8]?
        for (index, var line) in pem.split(separator: 0x0a, omittingEmptySubsequences: false).enumerated() {
            if line.starts(with: [0xef, 0xbb, 0xbf]) { line.removeFirst(3) }
            while let last = line.last, last <= 0x20 || last >= 0x80 { line.removeLast() }
            if let marker = markers.first(where: { line.suffix($0.begin.count).elementsEqual($0.begin) }) {
                // After other text, such as "# ", the block is commented out instead of damaged.
                let text: ArraySlice<UInt8> = line.drop { $0 <= 0x20 }
                if text.starts(with: "-----".utf8) { skippedLines.append(index + 1) }
                (body, end) = ([], line.count == marker.begin.count ? marker.end : nil)
            } else if end?.elementsEqual(line) == true {
                end = nil
                guard let der = decoded(base64: body) else { continue }
                found.append(der)
                skippedLines.removeLast()
            } else if end != nil {
                body += line.filter { $0 != 0x20 && $0 != 0x09 && $0 != 0x0d }
            }
        }
        return (found, skippedLines)
    }

    private static func decoded(base64 text: [UInt8]) -> [UInt8]? {
        let padding: Int = text.suffix(2).count { $0 == UInt8(ascii: "=") }
        guard let count = Int32(exactly: text.count), count.isMultiple(of: 4),
            text.dropLast(padding).allSatisfy({ $0.isAlphanumeric(or: "+/") })
        else { return nil }
        var bytes = [UInt8](repeating: 0, count: text.count / 4 * 3)
        guard unsafe EVP_DecodeBlock(&bytes, text, count) > 0 else { return nil }
        return Array(bytes.dropLast(padding))
    }

    private static func next(_ bio: OpaquePointer) throws(PKIError) -> PEMBlock? {
        var name: UnsafeMutablePointer<CChar>?
        var header: UnsafeMutablePointer<CChar>?
        var bytes: UnsafeMutablePointer<UInt8>?
        var count = 0
        ERR_clear_error()
        guard unsafe PEM_read_bio(bio, &name, &header, &bytes, &count) == 1 else {
            let isAtEnd = Int(ERR_peek_last_error() & 0x7f_ffff) == Int(PEM_R_NO_START_LINE)
            let reason = popOpenSSLError()
            if isAtEnd { return nil }
            throw .unreadable("damaged PEM: \(reason)")
        }
        defer {
            unsafe CRYPTO_free(name, nil, 0)
            unsafe CRYPTO_free(header, nil, 0)
            unsafe CRYPTO_free(bytes, nil, 0)
        }
        guard let name = unsafe name, let bytes = unsafe bytes else { return nil }
        return unsafe PEMBlock(
            label: String(cString: name),
            der: Array(UnsafeBufferPointer(start: bytes, count: count)))
    }

    /// Returns the block's public key, or that of its private key or certificate; nil for other contents, such
    /// as EC parameters.
    func publicKey() throws(PKIError) -> PublicKey? {
        if label == "CERTIFICATE" { return try Certificate(der: der).publicKey }
        guard label.hasSuffix("PUBLIC KEY") || label.hasSuffix("PRIVATE KEY") else { return nil }
        ERR_clear_error()
        let raw = unsafe der.withUnsafeBufferPointer { bytes -> OpaquePointer? in
            var start = bytes.baseAddress
            guard label.hasSuffix("PUBLIC KEY") else { return unsafe d2i_AutoPrivateKey(nil, &start, bytes.count) }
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
