import APIClient
import APIErrors
import Kubernetes
import Wire

/// Deletes the tokens that earlier versions of Kubernetes made for each service account, if nobody has used them for a
/// period, by default a year. One period before the deletion, they become invalid.
public struct LegacyTokenCleaner: Controller {
    public static let name = "legacy-service-account-token-cleaner"
    /// Secrets are read and written with this identity, because no controller role permits it.
    public static let identity = ControllerSet.watcher
    private static let tracking = ObjectKey(
        namespace: "kube-system", name: "kube-apiserver-legacy-service-account-token-tracking")
    private static let period = Duration.seconds(24 * 3600)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let accounts: Informer
    private let pods: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        writer = Writer(context)
        accounts = context.informers.informer(CoreV1.ServiceAccount.messageType)
        pods = context.informers.informer(CoreV1.Pod.messageType, .namespace)
        loop.ignoresReads(of: accounts).ignoresReads(of: pods)
    }

    public func run() async {
        await accounts.waitUntilSynced()
        await pods.waitUntilSynced()
        await withDiscardingTaskGroup { group in
            group.addTask { await loop.tick(every: Self.period) { [Self.tracking] } }
            await loop.run { key throws(APIError) in
                let review = LegacyTokenReview(
                    trackedSince: try await trackedSince(key), now: context.time.now,
                    unusedMax: context.settings.legacyTokenUnusedMax)
                guard review.isPossible else { return nil }
                let secrets = try await context.client.list(
                    CoreV1.Secret.self, Selection(fields: "type=\(ServiceAccountTokenController.secretType)"))
                try await writer.perform(secrets.filter(isGenerated).compactMap(review.write))
                return nil
            }
            group.cancelAll()
        }
    }

    /// The day since which uses are recorded; empty if they are not.
    private func trackedSince(_ key: ObjectKey) async throws(APIError) -> String {
        do throws(APIError) {
            let map = try await context.client.get(CoreV1.ConfigMap.self, namespace: key.namespace, name: key.name)
            return map.data["since"] ?? ""
        } catch {
            if error.isNotFound { return "" }
            throw error
        }
    }

    /// Whether Kubernetes made the token, and no pod mentions it.
    private func isGenerated(_ secret: CoreV1.Secret) -> Bool {
        let (namespace, name) = (secret.metadata.namespace, secret.metadata.name)
        let account = secret.metadata.annotations["kubernetes.io/service-account.name"] ?? ""
        let known = accounts.view(CoreV1.ServiceAccount.self, ObjectKey(namespace: namespace, name: account))
        guard known?.secrets.contains(where: { $0.name == name }) == true else { return false }
        return !pods.objects(.namespace, namespace).contains { pod in
            String(decoding: ObjectCodec.encode(pod, .json), as: UTF8.self).contains("\"\(name)\"")
        }
    }
}

/// Decides what becomes of generated tokens. Days are texts such as `2026-12-21`, whose order is that of time.
struct LegacyTokenReview {
    static let lastUsedLabel = "kubernetes.io/legacy-token-last-used"
    static let invalidLabel = "kubernetes.io/legacy-token-invalid-since"

    private let trackedSince: String
    private let today: String
    /// The first day on which a use or a creation keeps a token.
    private let limit: String

    init(trackedSince: String, now: Timestamp, unusedMax: Duration = ControllerSettings().legacyTokenUnusedMax) {
        self.trackedSince = trackedSince
        today = Self.day(now)
        limit = Self.day(now - unusedMax)
    }

    private static func day(_ time: Timestamp) -> String { String(time.rfc3339.prefix(10)) }

    /// Whether uses have been recorded for long enough.
    var isPossible: Bool { Self.isDay(trackedSince) && trackedSince < limit }

    private static func isDay(_ text: String) -> Bool {
        guard text.utf8.count == 10 else { return false }
        do throws(TimestampError) {
            _ = try Timestamp(parsing: text + "T00:00:00Z")
            return true
        } catch { return false }
    }

    func write(_ secret: CoreV1.Secret) -> Write? {
        let labels = secret.metadata.labels
        guard !secret.metadata.isBeingDeleted, let created = secret.metadata.creationTimestamp,
            Self.day(created) < limit
        else { return nil }
        if let lastUsed = labels[Self.lastUsedLabel], !Self.isDay(lastUsed) || !(lastUsed < limit) { return nil }
        guard let invalidSince = labels[Self.invalidLabel], Self.isDay(invalidSince) else {
            var marked = secret
            marked.metadata.labels[Self.invalidLabel] = today
            return .update(marked.tree)
        }
        guard invalidSince < limit else { return nil }
        return .delete(
            secret.tree, DeleteOptions(resourceVersion: ResourceVersion(secret.metadata.resourceVersion)))
    }
}
