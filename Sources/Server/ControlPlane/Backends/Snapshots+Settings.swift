import APIClient
import Backups
import Store
import Wire

extension Snapshots {
    convenience init(
        _ settings: Settings, _ identity: ClusterIdentity?, _ tokenKeys: TokenKeys, _ store: Store, _ time: SystemTime
    ) throws {
        var keys: ClusterKeys?
        // A snapshot writes nothing to an etcd.
        if let identity, settings.etcd == nil {
            keys = try ClusterKeys(authorityPEM: identity.authorityPEM, serviceAccountKey: tokenKeys.signing)
        }
        self.init(
            of: store, keys: keys, encryption: settings.encryption?.encryption, schedule: settings.snapshots,
            member: settings.name, dataDirectory: settings.dataDirectory, now: { time.now.seconds })
    }
}
