import Etcd

/// What `--etcd-servers` and its companions say.
package struct EtcdSettings: Sendable {
    package var configuration: EtcdConfiguration
    package var prefix: String

    /// How long a start waits for etcd, as kube-apiserver's does.
    package static let patience: Duration = .seconds(20)

    package init(configuration: EtcdConfiguration, prefix: String) {
        self.configuration = configuration
        self.prefix = prefix
    }
}
