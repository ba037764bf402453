import CommandSupport
import ControlPlane
import PKI

extension KubeletFiles {
    private static let addressTypesKnown = ["Hostname", "InternalDNS", "InternalIP", "ExternalDNS", "ExternalIP"]

    /// - Throws: ``SettingError`` that names the flag.
    init(_ serve: Serve) throws(SettingError) {
        self.init(addressTypes: serve.kubelets.kubeletPreferredAddressTypes.split(separator: ",").map(String.init))
        if let unknown = addressTypes.first(where: { !Self.addressTypesKnown.contains($0) }) {
            throw SettingError(
                "--kubelet-preferred-address-types",
                "knows \(Self.addressTypesKnown.joined(separator: ", ")), not \"\(unknown)\"")
        }
        if let path = serve.kubelets.kubeletCertificateAuthority {
            authoritiesPEM = try SettingFile.readAuthorities(path, "--kubelet-certificate-authority")
        }
        switch (serve.kubelets.kubeletClientCertificate, serve.kubelets.kubeletClientKey) {
        case (nil, nil): break
        case (let certificate?, let key?):
            client = try SettingFile.readPair(
                (certificate, "--kubelet-client-certificate"), (key, "--kubelet-client-key"))
        default: throw SettingError("--kubelet-client-certificate", "and --kubelet-client-key go together")
        }
    }
}
