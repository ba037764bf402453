internal import Kubernetes
internal import Wire

enum ServiceAccountRules {
    static let kinds = [
        KindRules(CoreV1.ServiceAccount.self) { account in
            account.traits = .deletionReturnsObject
            account.warnings = OtherWarnings.serviceAccount
        }
    ]
}
