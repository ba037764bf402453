import CommandSupport
import PKI

extension CertificateFiles.Contents {
    /// Rejects a given serving certificate that pods, joining nodes and `admin.kubeconfig` could not verify with the CAs
    /// that the server publishes. Ignores the time, which the certificate monitor reports.
    func checkIssuer(among published: [Certificate]) throws {
        guard let serving else { return }
        let chain: [Certificate] = try Certificate.chain(pem: serving.certificatePEM)
        do throws(ChainProblem) {
            _ = try CertificatePool(published).verify(chain, for: .server(name: nil), nowSeconds: 0)
        } catch {
            guard error == .unknownAuthority else { return }
            throw SettingError(
                "--tls-cert-file",
                "is not issued by a CA in pki/ca.crt of the data directory, with which pods and nodes verify the server: "
                    + "copy the cluster's CA and its key there, or pass this certificate as --tls-sni-cert-key")
        }
    }
}
