import APIClient
import APIErrors
import Kubernetes
import Synchronization
import Wire

/// Deletes the content of namespaces that are being deleted, then removes their finalizer.
public final class NamespaceController: Controller {
    public static let name = "namespace-controller"
    static let finalizer = "kubernetes"
    /// Interval between checks of a namespace that is not empty yet.
    static let pause = Duration.seconds(1)
    /// As in Kubernetes. Meanwhile `kubectl delete -f` still finds the objects that follow their namespace in a file.
    private static let grace: Duration = .seconds(5)

    private let context: ControllerContext
    private let loop: ControllerLoop
    private let writer: Writer
    private let namespaces: Informer
    /// The kinds that each namespace has no objects of any more. They are not listed while it waits for others.
    private let cleared: Mutex<[ObjectKey: Set<MessageType>]> = Mutex([:])

    public init(_ context: ControllerContext) {
        self.context = context
        loop = ControllerLoop(context, hasBudget: false)
        writer = Writer(context)
        namespaces = context.informers.informer(CoreV1.Namespace.messageType)
        loop.reconciles(namespaces)
    }

    public func run() async {
        await context.kinds.waitUntilComplete()
        await loop.run { [self] key throws(APIError) in
            var known: Set<MessageType>? = cleared.withLock { $0.removeValue(forKey: key) }
            guard let namespace = namespaces.view(CoreV1.Namespace.self, key),
                let deletedAt = namespace.metadata.deletionTimestamp,
                namespace.spec.finalizers.contains(Self.finalizer)
            else { return nil }
            let remaining: Duration = Self.grace - (context.time.now - deletedAt)
            // A time in the future is from a wrong clock.
            if remaining > .zero, remaining <= Self.grace {
                return try await writer.perform(Decision(requeueAfter: remaining))
            }
            var content = try await empty(namespace, skipping: known)
            // A creation that was admitted before the deletion may have arrived since.
            if known?.isEmpty == false, content.isEmpty {
                known = nil
                content = try await empty(namespace, skipping: nil)
            }
            if !content.isEmpty { cleared.withLock { [all = content.cleared.union(known ?? [])] in $0[key] = all } }
            return try await writer.perform(Self.decide(namespace, content, now: context.time.now))
        }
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
        return Decision(writes: writes, requeueAfter: pause, awaited: content.summary)
    }

    /// Deletes the content of a namespace, starting with pods, and returns what remains.
    ///
    /// - Parameter known: The kinds that earlier checks have found empty; nil for the first check.
    private func empty(_ namespace: CoreV1.Namespace, skipping known: Set<MessageType>?) async throws(APIError)
        -> NamespaceContent
    {
        var content = NamespaceContent()
        func clear(_ type: MessageType) async {
            guard known?.contains(type) != true, !content.cleared.contains(type) else { return }
            await empty(namespace, of: type, isRepeated: known != nil, &content)
        }
        await clear(CoreV1.Pod.messageType)
        guard content.isEmpty else { return content }
        let discovered = try await context.kinds.discover()
        let custom = context.kinds.custom.filter { $0.resource?.isNamespaced == true && $0.serves("list", "delete") }
        content.undiscovered = discovered.failures
        for type in Self.contentTypes + custom where discovered.failures[type.apiVersion] == nil {
            await clear(type)
        }
        // A version that is no longer served has looked empty.
        if !Set(context.kinds.custom).isSuperset(of: custom) {
            content.failures.append("the served versions have changed")
        }
        return content
    }

    private func empty(
        _ namespace: CoreV1.Namespace, of type: MessageType, isRepeated: Bool, _ content: inout NamespaceContent
    )
        async
    {
        let address = ResourceAddress(type, namespace: namespace.metadata.name)
        do throws(APIError) {
            var left: [Message] = try await objects(address, isOneEnough: true)
            if isRepeated, left.first?.isBeingFinalized == true { left = try await objects(address) }
            if !left.allSatisfy({ isRepeated && $0.isBeingFinalized }) {
                try await deleteAll(address, in: namespace)
                left = try await objects(address)
            }
            content.add("\(address.resource.name).\(type.group)", left)
            if left.isEmpty { content.cleared.insert(type) }
        } catch {
            content.failures.append("\(address.resource.name): \(error.message)")
        }
    }

    private func deleteAll(_ address: ResourceAddress, in namespace: CoreV1.Namespace) async throws(APIError) {
        // Someone may have removed the finalizer, and created the namespace again.
        let name: String = namespace.metadata.name
        do throws(APIError) {
            let uid: String = try await context.client.get(CoreV1.Namespace.self, name: name).metadata.uid
            guard uid == namespace.metadata.uid else {
                throw .conflict(GroupResource(group: "", resource: "namespaces"), name)
            }
        } catch { guard error.isNotFound else { throw error } }
        let options = DeleteOptions(propagation: .background)
        guard !address.type.serves("deletecollection") else {
            return try await context.client.deleteCollection(address, options, ListOptions())
        }
        var failure: APIError?
        for object in try await objects(address) {
            let one = ResourceAddress(address.type, namespace: address.namespace, name: object.objectMeta.name)
            var listed: DeleteOptions = options
            listed.uid = object.objectMeta.uid
            do throws(APIError) { _ = try await context.client.delete(one, listed) } catch {
                if !error.isNotFound { failure = failure ?? error }
            }
        }
        if let failure { throw failure }
    }

    /// A resource that is not served has no objects.
    private func objects(_ address: ResourceAddress, isOneEnough: Bool = false) async throws(APIError) -> [Message] {
        let items: [StoredObject]
        do throws(APIError) {
            items =
                isOneEnough
                ? try await context.client.list(address, ListOptions(limit: 1)).items
                : try await Pager(address, of: context.client).all()
        } catch  where error.isNotFound || error.reason == .methodNotAllowed { return [] }
        return try items.map { item throws(APIError) in try item.tree() }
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

extension Message {
    /// Whether another deletion would change nothing.
    fileprivate var isBeingFinalized: Bool {
        let metadata: MetaV1.ObjectMeta = objectMeta
        return metadata.isBeingDeleted && (!metadata.finalizers.isEmpty || metadata.deletionGracePeriodSeconds ?? 0 > 0)
    }
}
