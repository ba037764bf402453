import ArgumentParser
import CommandSupport
import ControlPlane
import PKI

/// The CAs with which kube-controller-manager signs certificate requests.
struct SigningFlags: ParsableArguments {
    @Option(help: "PEM file with the CA certificate of all signers.")
    var clusterSigningCertFile: String?
    @Option(help: "PEM file with the private key of --cluster-signing-cert-file.")
    var clusterSigningKeyFile: String?
    @Option(help: "CA certificate of the signer kubernetes.io/kube-apiserver-client.")
    var clusterSigningKubeApiserverClientCertFile: String?
    @Option(help: "Private key of the signer kubernetes.io/kube-apiserver-client.")
    var clusterSigningKubeApiserverClientKeyFile: String?
    @Option(help: "CA certificate of the signer kubernetes.io/kube-apiserver-client-kubelet.")
    var clusterSigningKubeletClientCertFile: String?
    @Option(help: "Private key of the signer kubernetes.io/kube-apiserver-client-kubelet.")
    var clusterSigningKubeletClientKeyFile: String?
    @Option(help: "CA certificate of the signer kubernetes.io/kubelet-serving.")
    var clusterSigningKubeletServingCertFile: String?
    @Option(help: "Private key of the signer kubernetes.io/kubelet-serving.")
    var clusterSigningKubeletServingKeyFile: String?
    @Option(help: "CA certificate of the signer kubernetes.io/legacy-unknown.")
    var clusterSigningLegacyUnknownCertFile: String?
    @Option(help: "Private key of the signer kubernetes.io/legacy-unknown.")
    var clusterSigningLegacyUnknownKeyFile: String?

    /// The CA of signers that have none of their own.
    func authority() throws(SettingError) -> CertificateAuthority? {
        try Self.authority("", clusterSigningCertFile, clusterSigningKeyFile)
    }

    /// By signer name.
    func signerAuthorities() throws(SettingError) -> [String: CertificateAuthority] {
        [
            "kubernetes.io/kube-apiserver-client": try Self.authority(
                "kube-apiserver-client-", clusterSigningKubeApiserverClientCertFile,
                clusterSigningKubeApiserverClientKeyFile),
            "kubernetes.io/kube-apiserver-client-kubelet": try Self.authority(
                "kubelet-client-", clusterSigningKubeletClientCertFile, clusterSigningKubeletClientKeyFile),
            "kubernetes.io/kubelet-serving": try Self.authority(
                "kubelet-serving-", clusterSigningKubeletServingCertFile, clusterSigningKubeletServingKeyFile),
            "kubernetes.io/legacy-unknown": try Self.authority(
                "legacy-unknown-", clusterSigningLegacyUnknownCertFile, clusterSigningLegacyUnknownKeyFile),
        ].compactMapValues { $0 }
    }

    private static func authority(
        _ signer: String, _ certificate: String?, _ key: String?
    ) throws(SettingError) -> CertificateAuthority? {
        let flag = "--cluster-signing-\(signer)cert-file"
        guard
            let pair = try SettingFile.readPair(
                ifSet: (certificate, flag), (key, "--cluster-signing-\(signer)key-file"))
        else { return nil }
        do throws(PKIError) {
            return try CertificateAuthority(
                certificate: Certificate(pem: pair.certificate), key: PrivateKey(pem: pair.key))
        } catch { throw SettingError(flag, "\(error)") }
    }
}
