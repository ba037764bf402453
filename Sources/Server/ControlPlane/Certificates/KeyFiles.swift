import PKI
import Posix

/// Keys and certificates in a directory. Existing keys are never replaced. Errors name the file.
struct KeyFiles: Sendable {
    let directory: String
    var sync: FileSync = .durable

    func path(_ name: String) -> String { "\(directory)/\(name)" }

    /// Returns the key with this name, and creates it if it does not exist.
    ///
    /// - Throws: ``KeyFileError``, ``FileError``.
    func key(_ name: String) throws -> PrivateKey {
        let path = path(name)
        guard !Files.exists(path) else { return try read(name, PrivateKey.init(pem:)).value }
        let made = try PrivateKey.makeP256()
        try Files.write(made.pem(), to: path, sync: sync)
        return made
    }

    /// Returns the key that signs service account tokens, and creates it if it does not exist.
    func tokenKey() throws -> PrivateKey {
        let key: PrivateKey = try key("sa.key")
        do throws(PKIError) { _ = try key.publicKey.tokenAlgorithm() } catch {
            throw KeyFileError(path("sa.key"), "cannot be used: \(error)")
        }
        return key
    }

    /// - Throws: ``KeyFileError``, ``FileError``.
    func certificate(_ name: String) throws -> (pem: [UInt8], certificate: Certificate) {
        let (pem, certificate) = try read(name, Certificate.init(pem:))
        SettingFile.warnOfSkippedCertificates(in: pem, at: path(name))
        return (try Certificate.withoutKeys(pem), certificate)
    }

    /// Creates a CA's certificate for the existing key or a new one. Writes the certificate last, so a
    /// certificate without a key means that the key was lost.
    func makeAuthority(nowSeconds: Int64, validSeconds: Int64) throws {
        let made = try CertificateAuthority.makeSelfSigned(
            commonName: "martlet-ca", key: key("ca.key"), nowSeconds: nowSeconds,
            validSeconds: validSeconds)
        try Files.write(made.certificate.pem(), to: path("ca.crt"), sync: sync)
    }

    /// Returns the CA with its key; nil if the key is missing.
    ///
    /// - Throws: ``KeyFileError`` if the key belongs to another CA.
    func authority(of certificate: Certificate) throws -> CertificateAuthority? {
        guard Files.exists(path("ca.key")) else { return nil }
        let key = try key("ca.key")
        do throws(PKIError) {
            return try CertificateAuthority(certificate: certificate, key: key)
        } catch {
            throw KeyFileError(
                path("ca.crt"),
                "and ca.key cannot be used together: \(error). Put those of "
                    + "one CA there")
        }
    }

    /// Returns the CA in `NAME.crt` and `NAME.key`, and creates it if it does not exist.
    func authority(
        named name: String, nowSeconds: Int64, validSeconds: Int64
    ) throws -> CertificateAuthority {
        guard Files.exists(path("\(name).key")) || !Files.exists(path("\(name).crt")) else {
            throw KeyFileError(path("\(name).key"), "is missing: put it back, or remove \(name).crt to get a new CA")
        }
        let key = try key("\(name).key")
        if Files.exists(path("\(name).crt")) {
            let certificate = try certificate("\(name).crt").certificate
            do throws(PKIError) { return try CertificateAuthority(certificate: certificate, key: key) } catch {
                throw KeyFileError(path("\(name).crt"), "and \(name).key cannot be used together: \(error)")
            }
        }
        let made = try CertificateAuthority.makeSelfSigned(
            commonName: name, key: key, nowSeconds: nowSeconds, validSeconds: validSeconds)
        try Files.write(made.certificate.pem(), to: path("\(name).crt"))
        return made
    }

    private func read<Value>(
        _ name: String, _ parse: ([UInt8]) throws(PKIError) -> Value
    ) throws -> (pem: [UInt8], value: Value) {
        let pem = try Files.read(path(name))
        do throws(PKIError) { return (pem, try parse(pem)) } catch {
            if case .unsupported = error { throw KeyFileError(path(name), "cannot be used: \(error)") }
            let remedy =
                ["ca.crt", "ca.key", "sa.key"].contains(name)
                ? "Copy it from another member or a backup"
                : "Put the right file there, or remove it to have a new one made"
            throw KeyFileError(path(name), "cannot be used: \(error). \(remedy)")
        }
    }
}

/// A key or certificate that cannot be used. The text is one sentence that begins with the file's name.
struct KeyFileError: Error, CustomStringConvertible {
    let path: String
    let problem: String

    init(_ path: String, _ problem: String) { (self.path, self.problem) = (path, problem) }

    var description: String { "\(path) \(problem)" }
}
