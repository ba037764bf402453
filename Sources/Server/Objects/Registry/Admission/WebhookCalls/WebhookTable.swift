import APIErrors
import Kubernetes
import Synchronization
import Wire

/// All webhooks of one kind of configuration, in the order in which they are called.
final class WebhookTable: Sendable {
    /// A webhook that matches a class of requests.
    struct Match: Sendable {
        let webhook: Webhook
        /// The kind in the group and version that the webhook supports, which can differ from the request's.
        let type: MessageType

        var scope: RequestScope { RequestScope(selectors: [webhook.selector]) }
    }

    private let webhooks: [Webhook]

    init(_ webhooks: [Webhook]) { self.webhooks = webhooks }

    var isEmpty: Bool { webhooks.isEmpty }

    /// The position of one of its webhooks. O(n)
    func index(of webhook: Webhook) -> Int { webhooks.firstIndex { $0.id == webhook.id } ?? webhooks.count }

    /// Returns the webhooks whose rules match.
    ///
    /// - Parameter equivalents: The other kinds in which the resource's objects are served.
    func matches(_ write: WriteClass, _ equivalents: [MessageType]) -> [Match] {
        webhooks.compactMap { match($0, write, equivalents) }
    }

    private func match(_ webhook: Webhook, _ write: WriteClass, _ equivalents: [MessageType]) -> Match? {
        if webhook.rules.contains(where: { $0.matches(write, as: write.servedType) }) {
            return Match(webhook: webhook, type: write.servedType)
        }
        guard webhook.matchesEquivalents else { return nil }
        // The first matching rule is used.
        for rule in webhook.rules {
            if let type = equivalents.first(where: { rule.matches(write, as: $0) }) {
                return Match(webhook: webhook, type: type)
            }
        }
        return nil
    }
}

/// The configurations of one kind, synchronized with the store.
final class WebhookSource<Configuration: WebhookConfiguration>: Sendable {
    private let configurations = ObservedObjects<Configuration>()
    /// Counts changes. Observers do nothing else, since writers wait for them.
    private let generation = Atomic<Int>(0)
    private let compiled = Mutex((generation: 0, table: WebhookTable([])))

    func follow(_ registry: Registry) throws(APIError) {
        try configurations.follow(registry)
        registry.hub.observe([Configuration.messageType]) { [weak self] _ in
            self?.generation.add(1, ordering: .releasing)
        }
        generation.add(1, ordering: .releasing)
    }

    /// The current webhooks, in the order of their configurations' names.
    var table: WebhookTable {
        let now = generation.load(ordering: .acquiring)
        let known = compiled.withLock { $0 }
        guard known.generation != now else { return known.table }
        let sorted = configurations.current.sorted { $0.metadata.name.precedes($1.metadata.name) }
        let table = WebhookTable(sorted.flatMap { $0.compiledWebhooks() })
        compiled.withLock { if $0.generation < now { $0 = (now, table) } }
        return table
    }
}
