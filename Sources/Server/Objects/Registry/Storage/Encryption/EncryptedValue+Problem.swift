import Wire

extension EncryptedValue {
    /// Why the value cannot be read.
    var problem: String {
        if provider == "kms" {
            return
                "it is \(self), and this member's --encryption-provider-config lacks that service, or it does not "
                + "decrypt the object's key: see /readyz/kms-providers"
        }
        let missing = provider == Self.plainProvider ? "no provider identity" : "no key that fits"
        return "it is \(self), and the --encryption-provider-config of this member has \(missing)"
    }
}
