import Etcd
import Registry
import Validation
import Wire

extension EncryptionAtRest: EtcdEncryption {}

extension EtcdObjects {
    /// For the objects of a cluster, as the API server reads and writes them.
    package convenience init(prefix: String, encryption: EncryptionAtRest?) {
        self.init(keys: EtcdKeys(prefix: prefix), encryption: encryption) { object in
            if let conversion = Conversion(of: object.type) { object = conversion.stored(object) }
            ObjectRules.applyDefaults(to: &object)
        }
    }
}
