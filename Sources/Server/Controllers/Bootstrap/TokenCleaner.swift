import APIClient
import APIErrors
import Authentication
import Kubernetes
import Wire

/// Deletes expired bootstrap tokens.
public struct TokenCleaner: Controller {
    public static let name = "token-cleaner-controller"
    public static let account = "token-cleaner"

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let secrets: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context)
        writer = Writer(context)
        secrets = Informer(bootstrapTokensFor: context)
        loop.reconciles(secrets)
    }

    public func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await secrets.run() }
            await loop.run { key throws(APIError) in
                guard let secret = secrets.view(CoreV1.Secret.self, key) else { return nil }
                return try await writer.perform(Self.decide(secret, now: context.time.now))
            }
            group.cancelAll()
        }
    }

    static func decide(_ secret: CoreV1.Secret, now: Timestamp) -> Decision {
        var decision = Decision()
        guard let end = BootstrapToken.expiry(of: secret) else { return decision }
        if end > now {
            decision.requeue(after: end - now)
        } else {
            decision.writes.append(.delete(secret.tree, DeleteOptions()))
        }
        return decision
    }
}
