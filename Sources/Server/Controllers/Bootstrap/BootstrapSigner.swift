import APIClient
import APIErrors
import Authentication
import Encodings
import Kubernetes
import PKI
import Wire

/// Signs the kubeconfig in the ConfigMap `cluster-info` with each bootstrap token, so that a new node that knows a token
/// can trust it.
public struct BootstrapSigner: Controller {
    public static let name = "bootstrap-signer-controller"
    public static let account = "bootstrap-signer"
    private static let map = ObjectKey(namespace: "kube-public", name: "cluster-info")
    private static let signaturePrefix = "jws-kubeconfig-"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let secrets: Informer
    private let maps: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        secrets = Informer(bootstrapTokensFor: context)
        maps = Informer(
            CoreV1.ConfigMap.messageType, namespace: Self.map.namespace,
            selection: Selection(fields: "metadata.name=\(Self.map.name)"), client: context.client,
            time: context.time, logger: context.logger)
        loop.reconciles(maps)
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await secrets.run() }
            group.addTask { await maps.run() }
            await secrets.waitUntilSynced()
            await loop.run { key throws(APIError) in
                guard let map = maps.view(CoreV1.ConfigMap.self, key) else { return nil }
                let tokens = secrets.objects().compactMap { CoreV1.Secret($0) }.compactMap(BootstrapToken.init)
                return try await writer.perform(Self.decide(map, tokens, now: context.time.now))
            }
            group.cancelAll()
        }
    }

    static func decide(
        _ map: CoreV1.ConfigMap, _ tokens: [BootstrapToken], now: Timestamp
    ) -> Decision {
        var decision = Decision()
        guard let content = map.data["kubeconfig"] else { return decision }
        var signed = map
        signed.data = map.data.filter { !$0.key.hasPrefix(signaturePrefix) }
        for token in tokens where token.signs && token.isValid(now: now) {
            signed.data[signaturePrefix + token.id] = signature(of: content, by: token)
            if let end = token.expiresAt { decision.requeue(after: end - now) }
        }
        if signed != map { decision.writes.append(.update(signed.tree)) }
        return decision
    }

    /// A JSON Web Signature without its content (RFC 7515, appendix F). Clients compare it byte for byte with their own.
    static func signature(of content: String, by token: BootstrapToken) -> String {
        let header = Base64.encodeForURL(Array(#"{"alg":"HS256","kid":"\#(token.id)"}"#.utf8))
        let signed = header + "." + Base64.encodeForURL(Array(content.utf8))
        let code = SHA256.authenticationCode(Array(signed.utf8), key: Array(token.secret.utf8))
        return header + ".." + Base64.encodeForURL(code)
    }
}

extension Informer {
    /// The Secrets of bootstrap tokens, read with the rights of the controller.
    convenience init(bootstrapTokensFor context: ControllerContext) {
        self.init(
            CoreV1.Secret.messageType, namespace: BootstrapToken.namespace,
            selection: Selection(fields: "type=\(BootstrapToken.secretType)"), client: context.client,
            time: context.time, logger: context.logger)
    }
}
