import CommandSupport
import Transport

extension SettingError {
    /// An address or a name may come with the network, and another process may release a port.
    package init(_ flag: String, address: String, _ error: ListenError) {
        self.init(flag, "\(address) cannot be had: \(error.reason)", isTemporary: true)
    }
}
