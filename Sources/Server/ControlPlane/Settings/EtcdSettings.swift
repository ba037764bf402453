import Etcd

/// What `--etcd-servers` and its companions say.
package struct EtcdSettings: Sendable {
    package var configuration: EtcdConfiguration
    package var prefix: String

    package init(configuration: EtcdConfiguration, prefix: String) {
        self.configuration = configuration
        self.prefix = prefix
    }
}
