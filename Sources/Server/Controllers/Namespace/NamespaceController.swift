import APIClient
import APIErrors
import Kubernetes
import Logging
import Wire

/// Deletes the content of namespaces that are being deleted, then removes their finalizer.
public struct NamespaceController: Controller {
    public static let name = "namespace-controller"
    static let finalizer = "kubernetes"
    /// Interval between checks of a namespace that is not empty yet.
    static let pause = Duration.seconds(1)
    /// How long a namespace waits for an extension API server that is down. Kubernetes waits without a limit.
    static let discoveryWaitMax = Duration.seconds(15 * 60)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let namespaces: Informer

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        writer = Writer(context)
        namespaces = context.informers.informer(CoreV1.Namespace.messageType)
        loop.reconciles(namespaces)
    }

    public func run() async {
        await context.kinds.waitUntilComplete()
        await loop.run { key throws(APIError) in
            guard let namespace = namespaces.view(CoreV1.Namespace.self, key),
                namespace.metadata.isBeingDeleted,
                namespace.spec.finalizers.contains(Self.finalizer)
            else { return nil }
            var content = try await empty(key.name)
            stopWaitingForDiscovery(of: namespace, &content)
            return try await writer.perform(Self.decide(namespace, content, now: context.time.now))
        }
    }

    /// Gives up on extension API servers that are the only thing left, and have been down for too long.
    private func stopWaitingForDiscovery(of namespace: CoreV1.Namespace, _ content: inout NamespaceContent) {
        guard !content.undiscovered.isEmpty, content.counts.isEmpty, content.failures.isEmpty,
            let since = namespace.metadata.deletionTimestamp, context.time.now - since >= Self.discoveryWaitMax
        else { return }
        let message =
            "the namespace \(namespace.metadata.name) is deleted without its objects in APIs that are unavailable: "
            + content.undiscovered.keys.sorted().joined(separator: ", ")
        context.logger.warning("\(message)")
        context.events.record(EventNote(.warning, about: .init(to: namespace.tree), "ContentNotDeleted", message))
        content.undiscovered = [:]
    }

    /// Decides what to do with a namespace that is being deleted, given its remaining content.
    static func decide(
        _ namespace: CoreV1.Namespace, _ content: NamespaceContent, now: Timestamp
    ) -> Decision {
        var updated = namespace
        if content.isEmpty {
            updated.spec.finalizers.removeAll { $0 == finalizer }
            return Decision(writes: [.updatePart(updated.tree, "finalize")])
        }
        updated.status.phase = "Terminating"
        content.apply(to: &updated.status, now: now)
        let writes = updated == namespace ? [] : [Write.updatePart(updated.tree, "status")]
        return Decision(writes: writes, requeueAfter: pause)
    }

    /// Deletes the content of a namespace, starting with pods, and returns what remains.
    private func empty(_ namespace: String) async throws(APIError) -> NamespaceContent {
        var content = NamespaceContent()
        await empty(namespace, of: CoreV1.Pod.messageType, &content)
        guard content.isEmpty else { return content }
        let discovered = try await context.kinds.discover()
        let custom = context.kinds.custom.filter { $0.resource?.isNamespaced == true && $0.serves("list", "delete") }
        // An API that is known to store nothing in namespaces, such as that of metrics, is not waited for.
        content.undiscovered = discovered.failures.filter { apiVersion, _ in
            !discovered.known.contains(apiVersion) || custom.contains { $0.apiVersion == apiVersion }
        }
        for type in Self.contentTypes + custom where discovered.failures[type.apiVersion] == nil {
            await empty(namespace, of: type, &content)
        }
        return content
    }

    private func empty(
        _ namespace: String, of type: MessageType, _ content: inout NamespaceContent
    ) async {
        let address = ResourceAddress(type, namespace: namespace)
        do throws(APIError) {
            guard try await !isEmpty(address) else { return }
            try await deleteAll(address)
            let left = try await objects(address)
            content.add("\(address.resource.name).\(type.group)", left)
        } catch {
            // A resource that is not served has no objects.
            if error.isNotFound || error.reason == .methodNotAllowed { return }
            content.failures.append("\(address.resource.name): \(error.message)")
        }
    }

    private func deleteAll(_ address: ResourceAddress) async throws(APIError) {
        let options = DeleteOptions(propagation: .background)
        guard !address.type.serves("deletecollection") else {
            return try await context.client.deleteCollection(address, options, ListOptions())
        }
        var failure: APIError?
        for object in try await objects(address) {
            let one = ResourceAddress(address.type, namespace: address.namespace, name: object.objectMeta.name)
            do throws(APIError) { _ = try await context.client.delete(one, options) } catch {
                if !error.isNotFound { failure = failure ?? error }
            }
        }
        if let failure { throw failure }
    }

    private func isEmpty(_ address: ResourceAddress) async throws(APIError) -> Bool {
        try await context.client.list(address, ListOptions(limit: 1)).items.isEmpty
    }

    private func objects(_ address: ResourceAddress) async throws(APIError) -> [Message] {
        var objects: [Message] = []
        for item in try await Pager(address, of: context.client).all() { objects.append(try item.tree()) }
        return objects
    }

    /// Namespaced kinds that can be listed and deleted, each in one version.
    private static let contentTypes: [MessageType] = {
        var seen: Set<String> = []
        return Schema.resourceTypes.filter { type in
            guard let resource = type.resource, resource.isNamespaced,
                resource.verbs.contains("list"), resource.verbs.contains("deletecollection")
            else { return false }
            return seen.insert("\(resource.name).\(type.group)").inserted
        }
    }()
}
