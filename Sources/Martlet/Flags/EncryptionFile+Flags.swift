import CommandSupport
import ControlPlane

extension EncryptionFile {
    private static let reloadFlag = "--encryption-provider-config-automatic-reload"

    /// Returns nil without the flag.
    init?(_ serve: Serve) throws(SettingError) {
        guard let path = serve.storage.encryptionProviderConfig else {
            guard !serve.storage.encryptionProviderConfigAutomaticReload else {
                throw SettingError(Self.reloadFlag, "must be set with \(Self.flag)")
            }
            return nil
        }
        try self.init(path: path, isFollowed: serve.storage.encryptionProviderConfigAutomaticReload)
    }
}
