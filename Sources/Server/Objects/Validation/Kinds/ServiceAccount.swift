internal import Kubernetes
internal import Wire

enum ServiceAccountRules {
    static let kinds = [
        KindRules(CoreV1.ServiceAccount.self) { account in
            account.traits = .deletionReturnsObject
            account.prepareForCreate = { account, _ in keepSecretNames(&account) }
            account.prepareForUpdate = { account, _, _, _ in keepSecretNames(&account) }
            account.warnings = OtherWarnings.serviceAccount
        }
    ]

    private static func keepSecretNames(_ account: inout CoreV1.ServiceAccount) {
        account.secrets = account.secrets.map { secret in CoreV1.ObjectReference { $0.name = secret.name } }
    }
}
