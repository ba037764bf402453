import CommandSupport
import Transport

extension Settings {
    /// Returns what a listener with only the given certificates uses; nil without a serving certificate.
    package func givenTLS() throws(SettingError) -> TLSConfiguration? {
        let contents: CertificateFiles.Contents = try certificates.read()
        return contents.serving.map { serving in
            TLSConfiguration(
                certificateChainPEM: serving.certificatePEM, privateKeyPEM: serving.keyPEM,
                clientCAsPEM: contents.clientCAsPEM, proxyCAsPEM: contents.proxyCAsPEM, named: contents.named,
                policy: tlsPolicy)
        }
    }
}
