import APIClient
import APIErrors
import Kubernetes
import Wire

/// Adds a token that never expires to Secrets of type `kubernetes.io/service-account-token`, and deletes these Secrets
/// with their account.
public struct ServiceAccountTokenController: Controller {
    public static let name = "serviceaccount-token-controller"
    /// Secrets are read and written with this identity, because no controller role permits it.
    public static let identity = ControllerSet.watcher
    static let secretType = "kubernetes.io/service-account-token"
    /// How long a new Secret waits for its account. Tools send both at once, and Kubernetes often notices them together.
    static let accountWait: Duration = .seconds(1)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let accounts: Informer
    /// Contains only Secrets of this type, because others may be many and large.
    private let secrets: Informer
    private let waits: TimerTable

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        accounts = context.informers.informer(CoreV1.ServiceAccount.messageType)
        secrets = Informer(
            CoreV1.Secret.messageType, selection: Selection(fields: "type=\(Self.secretType)"),
            client: context.client, time: context.time, logger: context.logger)
        waits = loop.timers("token-secrets")
        loop.reconciles(secrets)
    }

    public func run() async {
        guard context.settings.signToken != nil else { return }
        await withDiscardingTaskGroup { group in
            group.addTask { await secrets.run() }
            await loop.run { key throws(APIError) in try await reconcile(key) }
            group.cancelAll()
        }
    }

    private func reconcile(_ key: ObjectKey) async throws(APIError) -> Duration? {
        guard let secret = secrets.view(CoreV1.Secret.self, key), let name = secret.tree.accountKey,
            let sign = context.settings.signToken
        else {
            waits[key] = [:]
            return nil
        }
        let account = try await account(name, of: secret)
        let isWaiting: Bool = account == nil && secret.metadata.annotation(CoreV1.Secret.accountUIDAnnotation) == nil
        if let since = waits.keep(isWaiting ? [secret.metadata.uid] : [], of: key).values.first {
            let rest: Duration = since + Self.accountWait - waits.clock.now
            if rest > .zero { return rest }
        }
        do {
            try await writer.perform(
                Self.writes(secret, account: account, context.settings.rootCertificates, sign: sign))
        } catch let error as APIError {
            throw error
        } catch {
            throw .noResponse("failed to generate token: \(error)")
        }
        return nil
    }

    /// The account that a Secret names; nil if it does not exist. If the informer does not have it, this asks the
    /// server, because the account may be newer.
    private func account(
        _ key: ObjectKey, of secret: CoreV1.Secret
    ) async throws(APIError) -> CoreV1.ServiceAccount? {
        if let known = accounts.view(CoreV1.ServiceAccount.self, key), secret.belongs(to: known) {
            return known
        }
        do throws(APIError) {
            return try await context.client.get(
                CoreV1.ServiceAccount.self, namespace: key.namespace, name: key.name)
        } catch {
            if error.isNotFound { return nil }
            throw error
        }
    }

    /// Adds the missing fields of the Secret, or deletes it if its account is gone.
    static func writes(
        _ secret: CoreV1.Secret, account: CoreV1.ServiceAccount?, _ certificates: String,
        sign: (Value) throws -> String
    ) throws -> [Write] {
        if secret.metadata.isBeingDeleted { return [] }
        guard let account, secret.belongs(to: account) else {
            return [.delete(secret.tree, DeleteOptions())]
        }
        var filled = secret
        if !certificates.isEmpty { filled.data["ca.crt"] = Array(certificates.utf8) }
        if filled.data["namespace"]?.isEmpty ?? true {
            filled.data["namespace"] = Array(secret.metadata.namespace.utf8)
        }
        if filled.data["token"]?.isEmpty ?? true {
            filled.data["token"] = Array(try sign(claims(secret, account)).utf8)
        }
        guard filled != secret else { return [] }
        filled.metadata.annotations[CoreV1.Secret.accountUIDAnnotation] = account.metadata.uid
        return [.update(filled.tree)]
    }

    private static func claims(_ secret: CoreV1.Secret, _ account: CoreV1.ServiceAccount) -> Value {
        let (namespace, name) = (account.metadata.namespace, account.metadata.name)
        let prefix = "kubernetes.io/serviceaccount/"
        return .map(
            ValueMap([
                ("iss", .string("kubernetes/serviceaccount")),
                ("sub", .string("system:serviceaccount:\(namespace):\(name)")),
                (prefix + "namespace", .string(namespace)),
                (prefix + "secret.name", .string(secret.metadata.name)),
                (prefix + "service-account.name", .string(name)),
                (prefix + "service-account.uid", .string(account.metadata.uid)),
            ]))
    }
}

extension CoreV1.Secret {
    fileprivate static let accountUIDAnnotation = "kubernetes.io/service-account.uid"

    /// Whether the Secret belongs to this account, and not to an earlier one with the same name.
    fileprivate func belongs(to account: CoreV1.ServiceAccount) -> Bool {
        let uid = metadata.annotations[Self.accountUIDAnnotation] ?? ""
        return uid.isEmpty || uid == account.metadata.uid
    }
}

extension Message {
    /// The service account that a Secret names.
    fileprivate var accountKey: ObjectKey? {
        let metadata = objectMeta
        let name = metadata.annotations["kubernetes.io/service-account.name"] ?? ""
        return name.isEmpty ? nil : ObjectKey(namespace: metadata.namespace, name: name)
    }
}
