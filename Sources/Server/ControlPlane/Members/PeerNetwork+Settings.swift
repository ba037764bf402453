import APIClient
import Joining
import Logging
import Peers
import PKI
import Wire

extension JoinServer {
    /// Sends the secrets of `identity` to new members. Members of `--initial-cluster` may also use the token
    /// that this one was started with.
    convenience init(
        _ settings: Settings, _ identity: ClusterIdentity, _ time: SystemTime, _ tokenStore: StoredJoinTokens,
        admit: @escaping @Sendable (JoinRequest, IssuedToken?) async throws(JoinRefusal) -> [UInt8]
    ) throws {
        self.init(
            secrets: try identity.secrets(), tokenStore: tokenStore, nowSeconds: { time.now.seconds },
            admit: admit)
        if case .new = settings.cluster.start, let token = settings.cluster.token {
            acceptBootstrapToken(token)
        }
    }
}

extension PeerNetworkConfiguration {
    /// Creates the configuration from the settings. Logs the network's notices.
    init(
        _ settings: Settings, _ identity: ClusterIdentity, _ store: OpenedStore, _ contacts: PeerContacts,
        joinServer: JoinServer
    ) throws {
        let logger = Logger(label: "peers")
        let member = try identity.member(named: settings.name)
        self.init(
            host: settings.cluster.listenHost, port: settings.cluster.listenPort,
            certificatePEM: member.certificatePEM, keyPEM: member.keyPEM,
            authorityPEM: identity.authorityPEM, joinServer: joinServer,
            onNotice: { notice in
                let text = notice.text(name: store.name(ofMember:))
                switch notice {
                case .refused, .lost, .unreachable, .listener: logger.warning("\(text)")
                case .connected, .abandoned, .accepted, .joined: logger.info("\(text)")
                }
            })
        onContact = { contacts.record() }
    }
}
