import ArgumentParser
import CommandSupport
import ControlPlane
import KubeClient
import PKI

/// Flags of `martlet serve` for names of the API server that others decide on, as `kubeadm init` has them.
struct EndpointFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "HOST or HOST:PORT at which nodes reach the control plane, such as a load balancer. Default: an"
                + " address of this server."))
    var controlPlaneEndpoint: String?
    @Option(help: "Comma-separated list of additional subject alternative names for the serving certificate.")
    var apiserverCertExtraSans = ""

    /// As in kubeadm.
    private static let standardPort = 6443

    /// - Throws: ``SettingError`` naming the flag.
    func endpoint() throws(SettingError) -> ServerURL? {
        guard let text = controlPlaneEndpoint else { return nil }
        return try Self.server(text, flag: "--control-plane-endpoint")
    }

    static func server(_ text: String, flag: String) throws(SettingError) -> ServerURL {
        let refusal = SettingError(flag, "takes HOST or HOST:PORT, not \"\(text)\"")
        let isIPv6 = !text.hasPrefix("[") && text.filter { $0 == ":" }.count > 1
        let host = isIPv6 ? "[\(text)]" : text
        let hasPort = !host.hasSuffix("]") && host.contains(":")
        let authority = hasPort ? host : "\(host):\(Self.standardPort)"
        let url: ServerURL
        do throws(KubeconfigError) { url = try ServerURL("https://\(authority)") } catch { throw refusal }
        guard CertificateAuthority.isServerName(url.host), !url.host.contains("*"), url.port > 0,
            url.authority == authority
        else { throw refusal }
        return url
    }

    /// - Throws: ``SettingError`` naming the flag.
    func names() throws(SettingError) -> [String] {
        let names = apiserverCertExtraSans.split(separator: ",").map(String.init)
        if let wrong = names.first(where: { !CertificateAuthority.isServerName($0) }) {
            throw SettingError("--apiserver-cert-extra-sans", "takes DNS names and IP addresses, not \"\(wrong)\"")
        }
        return names
    }
}
