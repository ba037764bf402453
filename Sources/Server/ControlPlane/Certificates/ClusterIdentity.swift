import APIErrors
import Encodings
import Joining
import KubeClient
import Logging
import PKI
import Posix
import Synchronization
import Transport
import Wire

/// The cluster's keys and certificates. The first start creates them in DIR/pki.
struct ClusterIdentity: Sendable {
    /// The CA's certificate, with the same bytes as its file, except for private keys.
    let authorityPEM: [UInt8]
    let serviceAccountKey: PrivateKey
    private let authorityCertificate: Certificate
    /// Nil if `ca.key` is missing. Existing certificates are then used until they expire.
    let authority: CertificateAuthority?
    private let servingKey: PrivateKey
    private var servingNames: [String]
    private let files: KeyFiles
    private let logger: Logger
    private let unsaved: UnsavedCertificate = UnsavedCertificate()

    /// A serving certificate that could not be written.
    private final class UnsavedCertificate: Sendable {
        let pem: Mutex<[UInt8]?> = Mutex(nil)
    }

    private static let daySeconds: Int64 = 24 * 3600
    private static let yearSeconds = 365 * daySeconds
    private static let authorityYears: Int64 = 10
    /// A certificate is renewed when it expires within this time.
    static let renewalSeconds = 90 * daySeconds
    /// Host names and addresses of every server, in addition to its own addresses.
    static let names = [
        "localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc",
        "kubernetes.default.svc.cluster.local", "127.0.0.1", "::1",
    ]

    /// Reads the files in `directory`, and creates the missing ones. Never replaces a CA's certificate.
    ///
    /// - Throws: ``KeyFileError``, ``FileError``.
    init(
        directory: String, extraNames: [String], nowSeconds: Int64, logger: Logger, sync: FileSync = .durable
    ) throws {
        try Files.makeDirectory(directory, sync: sync)
        let files = KeyFiles(directory: directory, sync: sync)
        (self.files, self.logger) = (files, logger)
        servingNames = Self.names + extraNames
        servingKey = try files.key("server.key")
        serviceAccountKey = try files.tokenKey()
        if !Files.exists(files.path("ca.crt")) {
            try files.makeAuthority(
                nowSeconds: nowSeconds, validSeconds: Self.authorityYears * Self.yearSeconds)
            logger.notice(
                """
                made a new CA, \(files.path("ca.crt")): only clients that know it trust this server
                """)
        }
        (authorityPEM, authorityCertificate) = try files.certificate("ca.crt")
        authority = try files.authority(of: authorityCertificate)
        if let authority { try warnIfUntrusted(authority, nowSeconds: nowSeconds) }
        guard authority == nil else { return }
        let path = files.path("server.crt")
        let flaw =
            try Files.exists(path)
            ? flaw(of: files.certificate("server.crt").certificate, nowSeconds: nowSeconds) : nil
        logger.warning(
            """
            \(files.path("ca.key")) is missing: put it back. Until then no certificate can be made or \
            renewed\(flaw.map { ", and \(path) \($0.reason)" } ?? "")
            """)
    }

    /// Does not prevent the start, since clients that use OpenSSL may accept the CA.
    private func warnIfUntrusted(_ authority: CertificateAuthority, nowSeconds: Int64) throws {
        let trial: Certificate = try authority.issueMember(
            name: "trial", key: servingKey.publicKey, nowSeconds: nowSeconds, validSeconds: Self.daySeconds)
        do throws(ChainProblem) {
            let pool = CertificatePool([authority.certificate])
            try pool.verify([trial], for: .server(name: nil), nowSeconds: nowSeconds)
            try pool.verify([trial], for: .client, nowSeconds: nowSeconds)
        } catch {
            // The certificate monitor reports expiry.
            guard error != .expired else { return }
            logger.warning("kubectl and Martlet reject certificates that \(files.path("ca.crt")) issues: \(error)")
        }
    }

    /// Returns the same identity for a server with additional names.
    func serving(extraNames: [String]) -> ClusterIdentity {
        var identity = self
        identity.servingNames = Self.names + extraNames
        return identity
    }

    /// Whether new certificates can be issued.
    var canSign: Bool { authority != nil }

    /// Returns the CA with its key.
    ///
    /// - Throws: ``KeyFileError`` if the key is missing.
    private func signer(of what: String) throws(KeyFileError) -> CertificateAuthority {
        guard let authority else {
            throw KeyFileError(
                files.path("ca.key"),
                "is missing, and \(what) cannot be made without: put "
                    + "it back, or copy it from pki/ of another member")
        }
        return authority
    }

    // MARK: The server's certificate

    /// Returns the server's certificate and its key. Issues a new certificate if the CA has not signed the
    /// existing one, if the server's names have changed, or if it expires soon.
    ///
    /// - Throws: ``KeyFileError``, ``FileError``.
    func serving(nowSeconds: Int64) throws -> (certificatePEM: [UInt8], keyPEM: [UInt8]) {
        let name = "server.crt"
        let path = files.path(name)
        let keyPEM = try servingKey.pem()
        var reason: String?
        if Files.exists(path) {
            let (pem, certificate) = try files.certificate(name)
            guard let flaw = try flaw(of: certificate, nowSeconds: nowSeconds),
                authority != nil || !flaw.isBearable
            else { return (pem, keyPEM) }
            reason = flaw.reason
        }
        if let pem = unsaved.pem.withLock({ $0 }), try flaw(of: Certificate(pem: pem), nowSeconds: nowSeconds) == nil {
            return (pem, keyPEM)
        }
        if let reason { logger.notice("\(path) \(reason): it is made anew") }
        let made = try signer(of: path).issueServer(
            commonName: "martlet", names: servingNames, key: servingKey.publicKey,
            nowSeconds: nowSeconds, validSeconds: Self.authorityYears * Self.yearSeconds
        ).pem()
        do throws(FileError) { try Files.write(made, to: path, sync: files.sync) } catch {
            logger.warning("\(error): the new certificate is kept in memory")
            unsaved.pem.withLock { $0 = made }
        }
        return (made, keyPEM)
    }

    /// Returns why the server's certificate must be renewed, and whether it is usable until then; nil if it
    /// needs no renewal.
    private func flaw(
        of certificate: Certificate, nowSeconds: Int64
    ) throws(PKIError) -> (reason: String, isBearable: Bool)? {
        guard certificate.belongs(to: servingKey) else { return ("is not of server.key", false) }
        guard try certificate.isSigned(by: authorityCertificate) else {
            return ("is not signed by the CA in ca.crt", false)
        }
        // A new certificate begins with the CA.
        if authorityCertificate.notBeforeSeconds <= nowSeconds, nowSeconds < certificate.notBeforeSeconds {
            return ("is not valid yet", true)
        }
        let end = certificate.notAfterSeconds
        guard end > nowSeconds + Self.renewalSeconds else {
            return ("ends at \(Timestamp(seconds: end).rfc3339)", end > nowSeconds)
        }
        guard certificate.hasKeyIdentifier(of: authorityCertificate) else {
            return ("has the key identifier of an earlier ca.crt, which clients such as curl reject", true)
        }
        let missing = servingNames.first { name in
            // No server is called `*.example.com`, but another name that this stands for.
            !certificate.isValid(forServer: name.hasPrefix("*") ? "any" + name.dropFirst() : name)
        }
        return missing.map { ("is not for \($0)", true) }
    }

    // MARK: Members

    /// This member's certificate for connections with other members. Issued at each start and not stored.
    func member(named name: String) throws -> (certificatePEM: [UInt8], keyPEM: [UInt8]) {
        let key = try PrivateKey.makeP256()
        let authority = try signer(of: "a member's certificate")
        let certificate = try authority.issueMember(
            name: name, key: key.publicKey, nowSeconds: authority.ownValidity.start,
            validSeconds: authority.ownValidity.seconds)
        return (try certificate.pem(), try key.pem())
    }

    /// Returns the secrets that a new member needs.
    func secrets() throws -> ClusterSecrets {
        ClusterSecrets(
            authorityCertificatePEM: authorityPEM,
            authorityKeyPEM: try signer(of: "a member's certificate").key.pem(),
            serviceAccountKeyPEM: try serviceAccountKey.pem())
    }

    /// Whether `directory` contains a CA and its key.
    static func exists(in directory: String) -> Bool {
        let files = KeyFiles(directory: directory)
        return Files.exists(files.path("ca.crt")) && Files.exists(files.path("ca.key"))
    }

    /// Stores the secrets from another member. Writes the CA's certificate last, so that an interrupted start
    /// is repeated.
    ///
    /// - Throws: ``KeyFileError`` if there is a certificate of another CA; `PKIError` if the CA or a key is
    ///   invalid.
    static func write(_ secrets: ClusterSecrets, to directory: String) throws {
        let files = KeyFiles(directory: directory)
        let given = try CertificateAuthority(
            certificate: Certificate(pem: secrets.authorityCertificatePEM),
            key: PrivateKey(pem: secrets.authorityKeyPEM))
        _ = try PrivateKey(pem: secrets.serviceAccountKeyPEM)
        try Files.makeDirectory(directory)
        if Files.exists(files.path("ca.crt")) {
            guard try files.certificate("ca.crt").certificate.der() == given.certificate.der() else {
                throw KeyFileError(
                    files.path("ca.crt"),
                    "is not the CA of the cluster that this member is "
                        + "to join: give it another --data-dir")
            }
        }
        try Files.write(secrets.serviceAccountKeyPEM, to: files.path("sa.key"))
        try Files.write(secrets.authorityKeyPEM, to: files.path("ca.key"))
        try Files.write(secrets.authorityCertificatePEM, to: files.path("ca.crt"))
    }

    // MARK: The administrator

    /// Writes a kubeconfig for an administrator, with embedded certificates. Issues a new client certificate.
    /// If `ca.key` is missing, keeps the file's existing one.
    ///
    /// - Returns: Expiry of the certificate, in seconds since 1970.
    /// - Throws: ``KeyFileError``, ``FileError``.
    func writeAdminKubeconfig(
        to path: String, server: String, serverName: String? = nil, nowSeconds: Int64
    ) throws -> Int64 {
        let (certificate, keyPEM) = try administrator(in: path, nowSeconds: nowSeconds)
        let text = """
            apiVersion: v1
            kind: Config
            clusters:
            - name: martlet
              cluster:
                server: \(server)\(serverName.map { "\n    tls-server-name: \($0.quoted)" } ?? "")
                certificate-authority-data: \(Base64.encode(authorityPEM))
            users:
            - name: admin
              user:
                client-certificate-data: \(Base64.encode(try certificate.pem()))
                client-key-data: \(Base64.encode(keyPEM))
            contexts:
            - name: martlet
              context: {cluster: martlet, user: admin, namespace: default}
            current-context: martlet

            """
        try Files.write(Array(text.utf8), to: path, sync: files.sync)
        return certificate.notAfterSeconds
    }

    /// Returns a new administrator's certificate and its key, or those of the kubeconfig if `ca.key` is
    /// missing.
    private func administrator(
        in path: String, nowSeconds: Int64
    ) throws -> (Certificate, keyPEM: [UInt8]) {
        if let authority {
            let key = try PrivateKey.makeP256()
            let certificate = try authority.issueClient(
                commonName: "kubernetes-admin", organizations: ["system:masters"], key: key.publicKey,
                nowSeconds: nowSeconds, validSeconds: Self.yearSeconds)
            return (certificate, try key.pem())
        }
        let unusable = KeyFileError(
            path,
            "has no certificate that is still good, and none can be made: put "
                + "\(files.path("ca.key")) back")
        guard Files.exists(path), let tls = try Kubeconfig(path: path).tls,
            !tls.certificateChainPEM.isEmpty
        else { throw unusable }
        let certificate = try Certificate(leafOf: tls.certificateChainPEM)
        guard try certificate.isSigned(by: authorityCertificate),
            certificate.notAfterSeconds > nowSeconds
        else { throw unusable }
        // Earlier versions wrote PKCS#8. A key of a kind that Martlet does not create stays as it is.
        do throws(PKIError) { return (certificate, try PrivateKey(pem: tls.privateKeyPEM).pem()) } catch {
            if case .failed = error { throw error }
            return (certificate, tls.privateKeyPEM)
        }
    }
}
