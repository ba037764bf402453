import CommandSupport
import PKI
import Posix
import Transport

/// The files of `--tls-cert-file`, `--tls-private-key-file`, `--client-ca-file` and `--requestheader-client-ca-file`.
/// They may be replaced while the server runs.
package struct CertificateFiles: Equatable, Sendable {
    package struct Contents {
        /// Nil if the server uses the cluster's own certificate.
        var serving: (certificatePEM: [UInt8], keyPEM: [UInt8])?
        /// The cluster's own CAs, and then the file's.
        var clientCAsPEM: [UInt8] = []
        var proxyCAsPEM: [UInt8] = []
        var named: [TLSConfiguration.NamedCertificate] = []
    }

    private var serving: Serving?
    private var named: [Serving] = []
    let clientCAs: String?
    private let proxyCAs: String?
    /// Whether the file of the client CAs may have no certificate, as for a controller manager or a scheduler.
    package var mayLackClientCAs: Bool = false

    private struct Serving: Equatable {
        let certificate: String
        let key: String
        /// Of a certificate of `--tls-sni-cert-key`.
        var names: [String] = []

        func read() throws(SettingError) -> (certificatePEM: [UInt8], keyPEM: [UInt8]) {
            try SettingFile.readPair((certificate, "--tls-cert-file"), (key, "--tls-private-key-file"))
        }
    }

    /// - Throws: ``SettingError`` if there is a certificate without a key, or a key without one.
    package init(certificate: String?, key: String?, clientCAs: String?, proxyCAs: String? = nil) throws(SettingError) {
        switch (certificate, key) {
        case (nil, nil): serving = nil
        case (let certificate?, let key?): serving = Serving(certificate: certificate, key: key)
        default:
            throw SettingError("--tls-cert-file", "and --tls-private-key-file go together")
        }
        (self.clientCAs, self.proxyCAs) = (clientCAs, proxyCAs)
    }

    /// Adds a value of `--tls-sni-cert-key`.
    package mutating func addNamed(_ text: String) throws(SettingError) {
        let parts: [[String]] = text.split(separator: ":", maxSplits: 1).map {
            $0.split(separator: ",").map { $0.filter { $0 != " " } }
        }
        guard let files = parts.first, files.count == 2 else {
            throw SettingError("--tls-sni-cert-key", "takes CERT,KEY or CERT,KEY:NAME,..., not \"\(text)\"")
        }
        named.append(
            Serving(certificate: files[0], key: files[1], names: parts.dropFirst().joined().map { $0.lowercased() }))
        _ = try read()
    }

    var sources: [CertificateSource] {
        let paths: [(String, String?)] =
            [("serving", serving?.certificate), ("client-ca", clientCAs), ("front-proxy-ca", proxyCAs)]
            + named.map { ("serving", $0.certificate) }
        return paths.compactMap { use, path in path.map { CertificateSource(use: use, path: $0, reload: .withListener) }
        }
    }

    var hasServing: Bool { serving != nil }

    mutating func serve(certificate: String, key: String) { serving = Serving(certificate: certificate, key: key) }

    /// Returns the current contents of the files.
    ///
    /// - Throws: ``SettingError`` that names the unusable file.
    package func read() throws(SettingError) -> Contents { try read(after: nil) }

    func read(after identity: ClusterIdentity?) throws(SettingError) -> Contents {
        var contents = Contents()
        contents.clientCAsPEM = try readClientCAs(after: identity)
        contents.proxyCAsPEM = try readProxyCAs()
        if let serving { contents.serving = try serving.read() }
        for files in named {
            let pair = try SettingFile.readPair(
                (files.certificate, "--tls-sni-cert-key"), (files.key, "--tls-sni-cert-key"))
            contents.named.append(.init(chainPEM: pair.certificatePEM, keyPEM: pair.keyPEM, names: files.names))
        }
        return contents
    }

    func readClientCAs(after identity: ClusterIdentity?) throws(SettingError) -> [UInt8] {
        // A file may lack a line break at its end.
        let own: [UInt8] = identity.map { $0.authorityPEM + [UInt8(ascii: "\n")] } ?? []
        guard let clientCAs else { return own }
        return own + (try SettingFile.readAuthorities(clientCAs, "--client-ca-file", mayBeEmpty: mayLackClientCAs))
    }

    func readProxyCAs() throws(SettingError) -> [UInt8] {
        if let proxyCAs { try SettingFile.readAuthorities(proxyCAs, "--requestheader-client-ca-file") } else { [] }
    }
}

/// Reads files that flags name.
package enum SettingFile {
    /// Returns the contents of a certificate's file and of its key's.
    package static func readPair(
        _ certificate: (path: String, flag: String), _ key: (path: String, flag: String)
    ) throws(SettingError) -> (certificatePEM: [UInt8], keyPEM: [UInt8]) {
        var found: (certificate: Certificate?, key: PrivateKey?)
        let certificatePEM = try read(certificate.path, certificate.flag) {
            (pem) throws(PKIError) in found.certificate = try Certificate(leafOf: pem)
        }
        let keyPEM = try read(key.path, key.flag) {
            (pem) throws(PKIError) in found.key = try PrivateKey(pem: pem)
        }
        guard let own = found.certificate, let ownKey = found.key, own.belongs(to: ownKey) else {
            throw SettingError(key.flag, "is not the key of \(certificate.flag)")
        }
        warnOfSkippedCertificates(in: certificatePEM, at: certificate.path, isChain: true)
        return (certificatePEM, keyPEM)
    }

    /// Returns the certificates of CAs, without the private keys that their file may have too.
    ///
    /// - Parameter mayBeEmpty: Whether a file without any certificate block is accepted.
    package static func readAuthorities(_ path: String, _ flag: String, mayBeEmpty: Bool = false) throws(SettingError)
        -> [UInt8]
    {
        var certificates: [UInt8] = []
        let pem: [UInt8] = try read(path, flag) { (pem) throws(PKIError) in
            certificates = try Certificate.withoutKeys(pem)
            guard try Certificate.all(pem: pem).isEmpty else { return }
            if let line = Certificate.skippedLines(in: pem).first {
                throw .unreadable("no PEM certificate: the block in line \(line) is damaged or has headers")
            }
            guard mayBeEmpty else { throw .unreadable("no PEM certificate") }
        }
        warnOfSkippedCertificates(in: pem, at: path)
        return certificates
    }

    static func warnOfSkippedCertificates(in pem: [UInt8], at path: String, isChain: Bool = false) {
        FileWarnings.shared.reset(path)
        for line in Certificate.skippedLines(in: pem, isChain: isChain) {
            FileWarnings.shared.add(
                "this certificate is skipped, because it is damaged or has headers: repair or remove it", line: line,
                in: path)
        }
    }

    /// Returns a key that signs service account tokens.
    package static func readTokenKey(_ path: String, _ flag: String) throws(SettingError) -> PrivateKey? {
        var key: PrivateKey?
        _ = try read(path, flag) { (pem) throws(PKIError) in
            key = try PrivateKey(pem: pem)
            _ = try key?.publicKey.tokenAlgorithm()
        }
        return key
    }

    /// Returns the contents of a file after `check` has accepted them.
    package static func read(
        _ path: String, _ flag: String, check: ([UInt8]) throws(PKIError) -> Void
    ) throws(SettingError) -> [UInt8] {
        let bytes: [UInt8]
        do throws(FileError) { bytes = try Files.read(path) } catch {
            throw SettingError(flag, cause: error)
        }
        do throws(PKIError) {
            try check(bytes)
            return bytes
        } catch {
            throw SettingError(flag, "\(path): \(error)")
        }
    }
}
