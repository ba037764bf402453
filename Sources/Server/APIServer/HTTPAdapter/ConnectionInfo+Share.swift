import API
import Transport

extension ConnectionInfo {
    /// What charges this connection to the user of its requests.
    var share: ConnectionShare { attachment { ConnectionShare { [weak self] in self?.claim() } } }
}
