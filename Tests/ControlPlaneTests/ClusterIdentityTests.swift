import Logging
import PKI
import Posix
import TemporaryFiles
import Testing

@testable import ControlPlane

@Suite("Keys and certificates of a data directory")
struct ClusterIdentityTests {
    private static let daySeconds: Int64 = 86_400
    private static let nowSeconds: Int64 = 1_790_000_000
    private let directory = TemporaryDirectory()
    private var kubeconfigPath: String { directory.path + "/admin.kubeconfig" }

    private func start(afterDays days: Int64 = 0, names: [String] = []) throws -> ClusterIdentity {
        try ClusterIdentity(
            directory: directory.path, extraNames: names, nowSeconds: seconds(days),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    private func seconds(_ days: Int64) -> Int64 { Self.nowSeconds + days * Self.daySeconds }

    private func bytes(_ name: String) throws -> [UInt8] { try Files.read("\(directory.path)/\(name)") }

    private func serving(
        _ identity: ClusterIdentity, afterDays days: Int64 = 0
    ) throws -> Certificate {
        let (certificatePEM, keyPEM) = try identity.serving(nowSeconds: seconds(days))
        let certificate = try Certificate(pem: certificatePEM)
        #expect(certificate.belongs(to: try PrivateKey(pem: keyPEM)))
        #expect(try certificate.isSigned(by: Certificate(pem: identity.authorityPEM)))
        return certificate
    }

    @Test("Without the CA's key the server goes on with what was signed, and the CA stays")
    func lostKey() throws {
        let first = try start()
        let certificate = try serving(first)
        _ = try first.writeAdminKubeconfig(to: kubeconfigPath, server: "https://[::1]:1", nowSeconds: seconds(0))
        try Files.remove(directory.path + "/ca.key")
        // Under another name, the certificate would be made anew.
        let second = try start(afterDays: 1, names: ["elsewhere"])
        #expect(!second.canSign)
        #expect(second.authorityPEM == first.authorityPEM)
        #expect(try serving(second).der() == certificate.der())
        let end = try second.writeAdminKubeconfig(
            to: kubeconfigPath, server: "https://[::1]:2", nowSeconds: seconds(1))
        #expect(end == seconds(365))
        #expect(String(decoding: try Files.read(kubeconfigPath), as: UTF8.self).contains("https://[::1]:2"))
        let error = #expect(throws: KeyFileError.self) {
            try second.writeAdminKubeconfig(to: kubeconfigPath, server: "", nowSeconds: seconds(365))
        }
        #expect(error?.path == kubeconfigPath)
        try Files.remove(directory.path + "/server.crt")
        #expect(throws: KeyFileError.self) { try second.serving(nowSeconds: seconds(1)) }
    }

    @Test("A certificate for all names of a domain is made once")
    func wildcard() throws {
        let names = ["*.example.com"]
        let certificate = try serving(try start(names: names))
        #expect(certificate.isValid(forServer: "api.example.com"))
        #expect(try serving(try start(afterDays: 1, names: names)).der() == certificate.der())
    }

    @Test("A CA whose certificate was lost gets one for the same key")
    func lostCertificate() throws {
        let certificate = try serving(try start())
        try Files.remove(directory.path + "/ca.crt")
        #expect(try serving(try start(afterDays: 1)).der() == certificate.der())
    }

    @Test("The server's certificate is made anew for another CA, and shortly before it ends")
    func renewed() throws {
        let first = try serving(try start())
        let other = try CertificateAuthority.makeSelfSigned(
            commonName: "other", nowSeconds: seconds(0), validSeconds: 3650 * Self.daySeconds)
        try Files.write(other.certificate.pem(), to: directory.path + "/ca.crt")
        let error = #expect(throws: KeyFileError.self) { try start() }
        #expect(error?.description.contains("ca.crt and ca.key cannot be used together") == true)
        try Files.write(other.key.pem(), to: directory.path + "/ca.key")
        let identity = try start()
        let second = try serving(identity)
        #expect(try second.der() != first.der())
        #expect(try bytes("ca.crt") == other.certificate.pem())
        #expect(try serving(identity, afterDays: 3559).der() == second.der())
        let third = try serving(identity, afterDays: 3560)
        #expect(third.notAfterSeconds == seconds(3560 + 3650))
        #expect(try bytes("server.crt") == third.pem())
    }

    @Test("The administrator's kubeconfig is renewed three months before it ends")
    func administrator() throws {
        let identity = try start()
        var kubeconfig = AdminKubeconfig(path: kubeconfigPath, server: "https://[::1]:1")
        try kubeconfig.renew(identity, nowSeconds: seconds(0))
        let first = try bytes("admin.kubeconfig")
        try kubeconfig.renew(identity, nowSeconds: seconds(274))
        #expect(try bytes("admin.kubeconfig") == first)
        try kubeconfig.renew(identity, nowSeconds: seconds(275))
        #expect(try bytes("admin.kubeconfig") != first)
        #expect(kubeconfig.endSeconds == seconds(275 + 365))
    }

    @Test("A file that cannot be used is named")
    func damaged() throws {
        _ = try start()
        try Files.write(Array("junk".utf8), to: directory.path + "/sa.key")
        let error = #expect(throws: KeyFileError.self) { try start() }
        #expect(error?.path == directory.path + "/sa.key")
    }

    @Test("Another cluster's CA does not take the place of the one that is there")
    func otherCluster() throws {
        let first = try start()
        let secrets = try first.secrets()
        try Files.remove(directory.path + "/ca.key")
        #expect(!ClusterIdentity.exists(in: directory.path))
        let other = TemporaryDirectory()
        let foreign = try ClusterIdentity(
            directory: other.path, extraNames: [], nowSeconds: seconds(0), logger: Logger(label: "test"))
        #expect(throws: KeyFileError.self) {
            try ClusterIdentity.write(foreign.secrets(), to: directory.path)
        }
        #expect(try bytes("ca.crt") == first.authorityPEM)
        try ClusterIdentity.write(secrets, to: directory.path)
        #expect(ClusterIdentity.exists(in: directory.path))
    }
}
