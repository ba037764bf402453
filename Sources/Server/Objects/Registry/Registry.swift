package import APIErrors
public import Authentication
public import Authorization
public import Kubernetes
import PKI
public import Store
import StoreCore
import Validation
public import Wire

/// The only access to objects: executes operations on objects of every kind, by their schema.
public final class Registry: Sendable {
    /// Where this registry reads and writes objects.
    package let storage: ObjectStorage
    package let layout: KeyLayout
    package let hub: WatchHub
    /// The served resources.
    package let resources: ServedResources
    /// Rings when an aggregated API is added, changed or removed.
    package let remoteChange: Bell
    let converter: CurrentConverter
    package let environment: Environment
    package let addresses: ServiceAddresses
    public let tokenUses: TokenUses
    package let authorizer: Authorizer
    package let policy: RBACPolicyCache
    let priorityClasses: ObservedObjects<SchedulingV1.PriorityClass>
    let limitRanges: ObservedObjects<CoreV1.LimitRange>
    let quotas: ObservedObjects<CoreV1.ResourceQuota>
    package let flowSchemas: ObservedObjects<FlowcontrolV1.FlowSchema>
    package let priorityLevels: ObservedObjects<FlowcontrolV1.PriorityLevelConfiguration>
    let tokens: TokenRequests
    package let admission: AdmissionChain
    let nodes: NodePodIndex
    let summaries: Summaries
    let quotaReserve: QuotaReserve
    let recipes: RecipeBook
    package let outgoing: OutgoingCalls
    /// Nil if writes are real.
    let rehearsal: RecipeRecorder?

    /// The clock, randomness and other inputs of operations.
    public struct Environment: Sendable {
        /// The current time.
        public var now: @Sendable () -> Timestamp
        /// A new UUID, version 4.
        public var makeUID: @Sendable () -> String
        /// Random bits for generated names.
        public var random: @Sendable () -> UInt64
        /// Whether there is a time zone of this name.
        public var isTimeZone: @Sendable (String) -> Bool
        /// Suspends for a duration. Throws if the task is cancelled.
        public var sleep: @Sendable (Duration) async throws -> Void
        /// The time limit for the deletion of a collection.
        ///
        /// - Source: kube-apiserver's `--request-timeout`. The shorter limit of other changes does not apply.
        public var collectionDeletionMax = Duration.seconds(60)
        /// The size up to which an object can grow, with its managed fields, as ``EtcdSize`` measures it.
        public var objectBytesMax: Int = EtcdSize.bytesMax
        public var recipeUse: RecipeUse = .repeated
        /// How long the bulk service waits for the controller of a quota that it has written.
        public var quotaWaitMax: Duration = .zero
        /// Decrypts the entries of snapshots.
        package var encryption: EncryptionAtRest?
        /// Nil for a registry that is not part of a control plane.
        package var otherMembers: (any OtherMembers)?

        public init(
            now: @escaping @Sendable () -> Timestamp, makeUID: @escaping @Sendable () -> String,
            random: @escaping @Sendable () -> UInt64,
            isTimeZone: @escaping @Sendable (String) -> Bool,
            sleep: @escaping @Sendable (Duration) async throws -> Void = {
                try await Task.sleep(for: $0)
            }
        ) {
            self.now = now
            self.makeUID = makeUID
            self.random = random
            self.isTimeZone = isTimeZone
            self.sleep = sleep
        }
    }

    /// - Parameter showsMetrics: Whether the API metrics.k8s.io is in discovery before kubelets have answered.
    /// - Throws: If the addresses of the existing services cannot be read.
    public init(
        store: Store, cluster: String = "default", environment: Environment,
        serviceRange: ServiceRange, nodePorts: NodePortRange = .standard, authorizer: Authorizer, tokens: TokenRequests,
        admission: AdmissionSettings = AdmissionSettings(), optionalAPIs: OptionalAPIs = OptionalAPIs(),
        showsMetrics: Bool = true
    ) throws {
        storage = .store(store)
        self.environment = environment
        resources = ServedResources(optionalAPIs, showsMetrics: showsMetrics)
        (remoteChange, converter, tokenUses) = (Bell(), CurrentConverter(), TokenUses())
        (policy, summaries) = (RBACPolicyCache(), Summaries())
        quotaReserve = QuotaReserve()
        recipes = RecipeBook()
        outgoing = OutgoingCalls()
        rehearsal = nil
        (priorityClasses, limitRanges, quotas) = (ObservedObjects(), ObservedObjects(), ObservedObjects())
        (flowSchemas, priorityLevels) = (ObservedObjects(), ObservedObjects())
        layout = KeyLayout(cluster: cluster)
        // Others that use the same etcd have no numbers, and begin elsewhere by chance.
        let start = store.memberStatus?.me ?? (store.isClustered ? .random(in: 0 ... .max) : 0)
        addresses = ServiceAddresses(serviceRange, nodePorts, startingAt: start)
        hub = try WatchHub(store: store, layout: layout, resources: resources)
        nodes = NodePodIndex(storage, hub)
        self.authorizer = authorizer.withNodeRelations(nodes)
        self.tokens = tokens
        self.admission = AdmissionChain(admission)
        try nodes.follow(self)
        try addresses.follow(self)
        try policy.follow(self)
        try priorityClasses.follow(self)
        try limitRanges.follow(self)
        try quotas.follow(self)
        try flowSchemas.follow(self)
        try priorityLevels.follow(self)
        try self.admission.follow(self)
        try followRemoteAPIs()
        converter.use(WebhookConverter(registry: self))
    }

    /// Returns a registry for the operations of an atomic batch, which see what the batch has written before.
    package func over(_ batch: AtomicBatch) -> Registry { Registry(self, over: batch, nil, environment) }

    func rehearsing(_ rehearsal: RecipeRecorder, _ environment: Environment) -> Registry {
        Registry(self, over: nil, rehearsal, environment)
    }

    private init(_ other: Registry, over batch: AtomicBatch?, _ rehearsal: RecipeRecorder?, _ environment: Environment)
    {
        storage = batch.map(ObjectStorage.batch) ?? other.storage
        priorityClasses = other.priorityClasses.over(batch)
        limitRanges = other.limitRanges.over(batch)
        quotas = other.quotas.over(batch)
        quotaReserve = other.quotaReserve
        recipes = other.recipes
        outgoing = other.outgoing
        self.rehearsal = rehearsal
        self.environment = environment
        (flowSchemas, priorityLevels) = (other.flowSchemas, other.priorityLevels)
        layout = other.layout
        hub = other.hub
        (resources, remoteChange, converter) = (other.resources, other.remoteChange, other.converter)
        (addresses, tokenUses, tokens) = (other.addresses, other.tokenUses, other.tokens)
        (authorizer, policy, admission) = (other.authorizer, other.policy, other.admission)
        (nodes, summaries) = (other.nodes, other.summaries)
    }

    /// Executes an authorized operation, in the version of the request.
    ///
    /// - Throws: ``APIError`` with Kubernetes' message.
    package func execute(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        if let batch = operation.batch {
            var operation = operation
            operation.batch = nil
            return try await over(batch).execute(action, operation)
        }
        if let corrected = operation.type.hooks?.corrected(operation) { return try await execute(action, corrected) }
        if operation.type.isCustom { return try await executeOnCustom(action, operation) }
        guard let conversion = Conversion(of: operation.type) else {
            return try await executeOnNewest(action, operation)
        }
        let outcome = try await executeOnNewest(action, conversion.stored(operation))
        guard case .object(let object, let status) = outcome else { return outcome }
        return .object(try conversion.served(object), status: status)
    }

    /// Executes an operation on the objects as this member has them.
    func executeHere(_ action: Action, _ operation: Operation) async throws(APIError) -> Outcome {
        if operation.verb.isChange, operation.verb != .delete || !operation.write.delete.ignoresStoreReadError {
            try checkCachesAreComplete()
        }
        switch action {
        case .objects: break
        case .scale: return try await scale(operation)
        case .binding: return try await bind(operation)
        case .eviction: return try await evict(operation)
        case .token: return try await requestToken(operation)
        }
        if let outcome = try outcomeBeforeLaterCreate(operation) { return outcome }
        if operation.verb == .create, let outcome = try await followRecipe(operation) { return outcome }
        switch operation.verb {
        case .get: return .object(try get(operation), status: 200)
        case .list: return .list(try await listConverted(operation))
        case .watch: return .watch(try watch(operation))
        case .create:
            if let id = operation.write.requestID { return try await create(oncePer: id, operation) }
            return .object(try await create(proposal(in: operation), operation), status: 201)
        case .update: return try await update(operation)
        case .patch: return try await patch(operation)
        case .delete: return try await delete(operation)
        case .deletecollection: return try await deleteCollection(operation)
        }
    }

    // MARK: Reading

    func get(_ operation: Operation) throws(APIError) -> EncodedObject {
        try checkIsReached(operation.list.resourceVersion)
        guard let found = try find(operation, name: operation.name ?? "") else {
            throw .notFound(operation.qualified, operation.name ?? "")
        }
        try checkReadable(found, operation)
        return found
    }

    /// Returns the current object of an operation, or nil.
    package func find(_ operation: Operation, name: String) throws(APIError) -> EncodedObject? {
        let found: EncodedObject? = try findUnconverted(operation, name: name)
        guard let found, let kind = operation.definition?.custom, problem(of: found) == nil else { return found }
        // A write is about to replace the object, so it is not worth caching.
        guard operation.verb == .get, kind.webhook == nil else { return try kind.current(found) }
        let bytes = try kind.shown(found.bytes, as: found.type) ?? found.bytes
        return EncodedObject(type: found.type, bytes: bytes, revision: found.revision)
    }

    func findUnconverted(_ operation: Operation, name: String) throws(APIError) -> EncodedObject? {
        guard rehearsal == nil else { return nil }
        return try find(operation.type, operation.resource, namespace: operation.namespace, name: name)
    }

    func find(
        _ type: MessageType, _ resource: Resource, namespace: String?, name: String
    ) throws(APIError) -> EncodedObject? {
        rehearsal?.read(type)
        let key = layout.key(type, resource, namespace: namespace, name: name)
        let known = hub.readability
        do throws(StoreError) {
            guard let entry = try storage.get(key) else { return nil }
            return storage.object(entry, as: type, known)
        } catch {
            throw APIError(store: error)
        }
    }

    /// Returns an object of a kind, or nil.
    package func find<Kind: MessageView>(namespace: String?, name: String) throws(APIError) -> Kind? {
        guard let resource = Kind.messageType.resource else { return nil }
        rehearsal?.read(Kind.messageType)
        let key = layout.key(Kind.messageType, resource, namespace: namespace, name: name)
        let known = hub.readability
        let entry: ObjectStorage.Entry?
        do throws(StoreError) { entry = try storage.get(key) } catch { throw APIError(store: error) }
        guard let entry else { return nil }
        let isCached = entry.isStored && entry.valueBytes <= Summaries.decodedBytesMax
        if isCached, let tree = summaries.decoded.value(at: key, entry.revision) { return Kind(tree) }
        let tree = try storage.object(entry, as: Kind.messageType, known).tree()
        // Bytes that are not canonical are decoded at once, which takes more memory.
        if isCached { summaries.decoded.insert(tree, at: key, entry.revision, bytes: 4 * entry.valueBytes) }
        return Kind(tree)
    }

    /// Returns the identity and state of an object without copying or decoding it; nil if it does not exist.
    func header(_ type: MessageType, namespace: String?, name: String) throws(APIError) -> ObjectHeader? {
        guard let resource = type.resource else { return nil }
        rehearsal?.read(type)
        return try header(type, at: layout.key(type, resource, namespace: namespace, name: name))?.value
    }

    func header(_ type: MessageType, at key: [UInt8]) throws(APIError) -> (value: ObjectHeader, revision: Revision)? {
        let entry: ObjectStorage.Entry?
        do throws(StoreError) {
            try PendingWrites.check(reading: key)
            if case .store(let store) = storage, let known = summaries.headers.last(at: key),
                try store.uncheckedHead(of: key)?.revision == known.revision
            {
                return known
            }
            entry = try storage.get(key)
        } catch { throw APIError(store: error) }
        guard let entry else { return nil }
        let header: ObjectHeader = try entry.withValue { (bytes) throws(APIError) in
            if let problem = hub.readability.problem(of: bytes, as: type, entry.revision) {
                throw .internalError("a stored \(type.kind) cannot be read: \(problem)")
            }
            do throws(ProtobufError) { return try ObjectHeader(bytes) } catch { throw .damaged(type, error) }
        }
        if entry.isStored, entry.valueBytes >= Summaries.largeBytesMin {
            summaries.headers.insert(header, at: key, entry.revision, bytes: key.count + 192)
        }
        return (header, entry.revision)
    }

    /// Waits before a lookup is repeated for an object that another component is about to create.
    func pause(for duration: Duration) async throws(APIError) {
        do { try await environment.sleep(duration) } catch { throw .timeout() }
        try await confirmNewest()
    }

    /// - Parameter uid: Of a new object.
    func rulesContext(_ operation: Operation, uid: String = "") -> ValidationContext {
        var context = ValidationContext(
            now: environment.now(), uid: uid,
            requester: ValidationContext.Requester(
                name: operation.caller.name, uid: operation.caller.uid,
                groups: operation.caller.groups, extra: operation.caller.extra),
            nodePorts: addresses.nodePorts.ports, isTimeZone: environment.isTimeZone,
            signatureProblem: CertificateRequest.signatureProblem)
        let resources = resources.current
        (context.optionalAPIs, context.disabledFields) = (resources.optionalAPIs, resources.disabledFields)
        context.serviceFamilies = addresses.families
        return context
    }

    /// Whether an operation writes. A dry run only looks as if it did.
    func writes(_ operation: Operation) -> Bool {
        rehearsal == nil && (!operation.write.isDryRun || storage.takesDryRuns)
    }

    package func key(_ operation: Operation, name: String) -> [UInt8] {
        layout.key(
            operation.type, operation.resource, namespace: operation.namespace, name: name)
    }
}
