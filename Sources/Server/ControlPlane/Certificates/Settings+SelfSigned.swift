import APIClient
import Kubernetes
import Logging
import PKI
import Posix
import Registry
import Wire

extension Settings {
    private static let selfSignedSeconds: Int64 = 365 * 24 * 3600

    /// Serves with `apiserver.crt` and `apiserver.key` of `directory` unless a certificate was given, and creates them if
    /// they are missing, as kube-apiserver does. The key that signs the certificate is discarded.
    func servingSelfSigned(in directory: String) throws -> Settings {
        guard !certificates.hasServing else { return self }
        let certificatePath = directory + "/apiserver.crt"
        let keyPath = directory + "/apiserver.key"
        if !Files.exists(certificatePath) {
            let now = SystemTime().now.seconds
            let issuer = try CertificateAuthority.makeSelfSigned(
                commonName: "\(name)-ca", nowSeconds: now, validSeconds: Self.selfSignedSeconds)
            let key = try PrivateKey.makeP256()
            let certificate = try issuer.issueServer(
                commonName: name, names: ClusterIdentity.names + servingNames(services ?? .standard),
                key: key.publicKey, nowSeconds: now, validSeconds: Self.selfSignedSeconds)
            try Files.makeDirectory(directory, sync: fileSync)
            try Files.write(key.pem(), to: keyPath, sync: fileSync)
            try Files.write(certificate.pem() + issuer.certificate.pem(), to: certificatePath, sync: fileSync)
            Logger(label: "certificates").notice("made a self-signed serving certificate, \(certificatePath)")
        }
        var settings = self
        settings.certificates.serve(certificate: certificatePath, key: keyPath)
        return settings
    }
}
