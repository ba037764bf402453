import Etcd
import Registry
import Validation

extension EncryptionAtRest: EtcdEncryption {}

extension EtcdObjects {
    /// For the objects of a cluster, as the API server reads and writes them.
    package convenience init(prefix: String, encryption: EncryptionAtRest?) {
        self.init(keys: EtcdKeys(prefix: prefix), encryption: encryption) { ObjectRules.applyDefaults(to: &$0) }
    }
}
