import API
import Forwarding
import Logging
import PKI
import Registry

/// The client certificates that this server shows to kubelets and to aggregated API servers.
package struct OutgoingIdentities {
    private(set) var identities: [RemoteServer.Identity: HTTPForwarder.Identity] = [:]
    /// The CA by which aggregated API servers recognize this server. They believe it who a request's user is.
    /// Empty if the server has no such CA of its own.
    private(set) var frontProxyAuthorityPEM: [UInt8] = []

    private static let yearSeconds: Int64 = 365 * 24 * 3600
    /// The common name that aggregated API servers expect.
    package static let frontProxyName = "front-proxy-client"

    /// Reads the files `front-proxy-ca.*`, and creates missing ones. The certificates are issued at each start.
    /// Without an identity, the server has only the certificates that it was given.
    ///
    /// - Throws: ``KeyFileError``, ``FileError``.
    init(
        _ identity: ClusterIdentity?, directory: String, kubelets: KubeletFiles, frontProxy: FrontProxyFiles?,
        nowSeconds: Int64
    ) throws {
        if let frontProxy, let own = frontProxy.identity {
            identities[.frontProxy] = own
        } else if identity != nil {
            // A CA of its own: whoever has a certificate of the cluster's CA must not be believed.
            let files = KeyFiles(directory: directory)
            let authority = try files.authority(
                named: "front-proxy-ca", nowSeconds: nowSeconds, validSeconds: 10 * Self.yearSeconds)
            frontProxyAuthorityPEM = try files.certificate("front-proxy-ca.crt").pem + [UInt8(ascii: "\n")]
            identities[.frontProxy] = try Self.client(Self.frontProxyName, [], of: authority)
        }
        if let client = kubelets.client {
            identities[.kubeletClient] = HTTPForwarder.Identity(
                certificateChainPEM: client.certificatePEM, privateKeyPEM: client.keyPEM)
        } else if let authority = identity?.authority {
            identities[.kubeletClient] = try Self.client(
                "kube-apiserver-kubelet-client", ["system:masters"], of: authority)
        } else if identity != nil {
            Logger(label: "certificates").warning(
                "there is no client certificate for kubelets, which refuse logs and commands without")
        }
    }

    /// Returns the settings for requests to kubelets and other servers.
    func forwarding(_ settings: Settings) -> ForwardingSettings {
        let kubelets = settings.kubelets
        let forwarder: any RequestForwarder =
            settings.admission.isIsolated
            ? IsolatedNetwork()
            : HTTPForwarder(
                identities: identities, kubeletAuthoritiesPEM: kubelets.authoritiesPEM, egress: settings.clusterEgress)
        var forwarding = ForwardingSettings(forwarder: forwarder)
        forwarding.kubeletAddressTypes = kubelets.addressTypes
        return forwarding
    }

    private static func client(
        _ name: String, _ groups: [String], of authority: CertificateAuthority
    ) throws -> HTTPForwarder.Identity {
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueClient(
            commonName: name, organizations: groups, key: key.publicKey, nowSeconds: authority.ownValidity.start,
            validSeconds: authority.ownValidity.seconds)
        return HTTPForwarder.Identity(certificateChainPEM: try certificate.pem(), privateKeyPEM: try key.pem())
    }
}
