import APIClient
import APIErrors
import CommandSupport
import ControlPlane
import Controllers
import Kubernetes
import Manifests
import OfflineValidation
import PKI
import Registry
import SimulatedNodes
import Store
import StoreCore
import Validation
import Wire

/// The objects of another cluster, as the store of a control plane that simulates it.
///
/// They are stored directly, not created through the API, so they keep their UIDs, owners, ages and status.
struct Twin {
    /// The files or the server.
    let source: String
    /// How the twin differs from its source.
    var notes: [String] = []
    /// Whether the source has failed to list its Secrets.
    var lacksSecrets = false
    private(set) var nodes = CopiedNodes()
    /// By the qualified kind that they define.
    private(set) var definitions: [String: ApiextensionsV1.CustomResourceDefinition] = [:]

    /// The stored bytes by their keys.
    private var entries: [[UInt8]: [UInt8]] = [:]
    private var uids: Set<String> = []
    /// The kind of each object that is named as an owner, by its UID.
    private var owners: [String: String] = [:]
    /// What admission would look up for new pods, by its key.
    private var prerequisites: [[UInt8]: Message] = [:]
    /// Workloads whose pods stay only if their ReplicaSets or ControllerRevisions are copied too, by UID.
    private var withRevisions: [String: String] = [:]
    private var revisionOwners: Set<String> = []
    private var extensionAPIs: Set<String> = []
    private var unknownKinds: Set<String> = []
    private var podCount = 0
    private let now: Timestamp = SystemTime().now.wholeSeconds

    private static let keys = KeyLayout(cluster: "default")
    private static let namesShownMax = 12

    init(of source: String) { self.source = source }

    // MARK: Objects

    /// Adds an object, or replaces the one with its name.
    mutating func add(_ original: Message) throws {
        guard let resource = original.type.resource, Self.isStored(resource) else { return }
        if let service = ApiregistrationV1.APIService(original) {
            if service.spec.service != nil { extensionAPIs.insert(service.metadata.name) }
            return
        }
        guard var object = original.forTwin() else { return }
        if let conversion = Conversion(of: object.type) { object = conversion.stored(object) }
        try completeMetadata(of: &object, resource)
        ObjectRules.applyDefaults(to: &object)
        let isNew: Bool = entries.updateValue(ObjectCodec.bytes(object), forKey: Self.key(of: object)) == nil
        if isNew, object.type === CoreV1.Pod.messageType { podCount += 1 }
        note(object)
    }

    /// Adds an object of a kind that is not built in. Its definition must have been added before.
    mutating func add(other json: [UInt8]) throws {
        let header = try json.withRawSpan { (span) throws(JSONError) in try JSONHeader(span) }
        let identity = ObjectIdentity(apiVersion: header.apiVersion, kind: header.kind)
        let version = String(header.apiVersion.split(separator: "/").last ?? "")
        guard let definition = definitions[identity.qualifiedKind] else {
            if !Self.localKinds.contains(identity.qualifiedKind) {
                unknownKinds.insert("\(header.apiVersion) \(header.kind)")
            }
            return
        }
        let object: Message
        do { object = try ObjectCodec.decode(json, .json, default: definition.type(version: version)).object } catch {
            throw CommandError("\(source): \(error.explanation)")
        }
        try add(object)
    }

    /// False for reviews, metrics and other objects that a server computes.
    static func isStored(_ resource: Resource) -> Bool {
        resource.verbs.contains("create") && resource.verbs.contains("list")
    }

    /// A dump may be written by hand.
    private func completeMetadata(of object: inout Message, _ resource: Resource) throws {
        var metadata: MetaV1.ObjectMeta = object.objectMeta
        guard !metadata.name.isEmpty, Syntax.pathSegment(metadata.name).isEmpty,
            Syntax.pathSegment(metadata.namespace).isEmpty
        else {
            throw CommandError(
                "\(source): a \(object.type.kind) has the invalid name \(metadata.name.quoted)")
        }
        if resource.isNamespaced == metadata.namespace.isEmpty {
            metadata.namespace = resource.isNamespaced ? "default" : ""
        }
        if metadata.uid.isEmpty { metadata.uid = SecureRandom.uuid() }
        if metadata.creationTimestamp == nil { metadata.creationTimestamp = now }
        metadata.resourceVersion = ""
        object.objectMeta = metadata
    }

    private static func key(of object: Message) -> [UInt8] {
        guard let resource = object.type.resource else { preconditionFailure("\(object.type.kind) is not stored") }
        let metadata: MetaV1.ObjectMeta = object.objectMeta
        return keys.key(
            object.type, resource, namespace: resource.isNamespaced ? metadata.namespace : nil, name: metadata.name)
    }

    /// Records what an object needs of the others.
    private mutating func note(_ object: Message) {
        let metadata: MetaV1.ObjectMeta = object.objectMeta
        uids.insert(metadata.uid)
        for owner in metadata.ownerReferences {
            owners[owner.uid] = owner.kind
            if ["ReplicaSet", "ControllerRevision"].contains(object.type.kind) { revisionOwners.insert(owner.uid) }
        }
        if !metadata.namespace.isEmpty { require(CoreV1.Namespace(named: metadata.namespace).tree) }
        if let pod = CoreV1.Pod(object) {
            nodes.add(pod)
            for needed in Assumptions.prerequisites(of: pod.spec, in: metadata.namespace) { require(needed) }
        } else if let node = CoreV1.Node(object) {
            nodes.add(node)
        } else if let definition = ApiextensionsV1.CustomResourceDefinition(object) {
            definitions["\(definition.spec.names.kind).\(definition.spec.group)"] = definition
        } else if AppsV1.Deployment(object)?.status.replicas ?? AppsV1.StatefulSet(object)?.status.replicas ?? 0 > 0 {
            withRevisions[metadata.uid] = "\(object.type.kind) \(metadata.namespace)/\(metadata.name)"
        }
    }

    private mutating func require(_ object: Message) {
        let key: [UInt8] = Self.key(of: object)
        if prerequisites[key] == nil { prerequisites[key] = object }
    }

    /// Adds what the objects need and the source lacks. Call it after the last object.
    mutating func complete() throws {
        for (key, object) in prerequisites where entries[key] == nil { try add(object) }
        let absentKinds = Set(absentOwners.compactMap { owners[$0] })
        let rolling: [String] = withRevisions.filter { !revisionOwners.contains($0.key) }.map(\.value)
        let gaps: [(text: String, names: [String])] = [
            ("Extension API servers are left out", Array(extensionAPIs)),
            ("These kinds are left out, because they are not built in and have no definition", Array(unknownKinds)),
            ("Owners of these kinds are missing, so nothing replaces their evicted pods", Array(absentKinds)),
            ("These workloads may get new pods, because their replicasets or controllerrevisions are missing", rolling),
        ]
        notes += gaps.filter { !$0.names.isEmpty }.map { "\($0.text): \(Self.abridged($0.names))." }
    }

    private var absentOwners: Set<String> { Set(owners.keys).subtracting(uids) }

    /// `a, b and 7 more`
    static func abridged(_ names: some Collection<String>) -> String {
        let rest: Int = names.count - namesShownMax
        return names.sorted().prefix(namesShownMax).joined(separator: ", ") + (rest > 0 ? " and \(rest) more" : "")
    }

    var summary: String {
        "Copied from \(source): \(nodes.count) nodes, \(podCount) pods, \(entries.count) objects in all."
    }

    // MARK: The control plane

    /// Throws if the flags name a store that a twin cannot have.
    static func check(_ settings: Settings) throws(SettingError) {
        guard settings.etcd == nil, settings.encryption == nil else {
            throw SettingError("--from", "cannot be used with --etcd-servers or --encryption-provider-config")
        }
    }

    /// Creates the store in the data directory, and changes the settings to those of a twin.
    ///
    /// - Parameter scalesPods: Whether autoscalers act. They would only see simulated usage.
    mutating func install(in settings: inout Settings, scalesPods: Bool) throws {
        var store = try ImportedStore(
            in: settings.dataDirectory + "/log", revision: Revision(Int64(entries.count) + 1),
            liveBytes: entries.values.reduce(0) { $0 + $1.count }, disk: settings.disk)
        for (index, (key, value)) in entries.enumerated() {
            let revision = Revision(Int64(index) + 2)
            try store.add(
                ReceivedChange(key: key, value: value, createRevision: revision, modRevision: revision, version: 1))
        }
        _ = try store.finish()
        try ServedRecord.acceptNewCluster(in: settings.dataDirectory)
        entries = [:]
        settings.nodeTemplate.copied = nodes
        settings.admission.isIsolated = true
        settings.controllers.absentOwners = absentOwners
        settings.controllers.provisionsAllClasses = true
        settings.controllers.keepsLoadBalancers = true
        if !scalesPods { settings.controllers.controllers.removeAll { $0 == HorizontalPodAutoscalerController.name } }
    }
}

extension CoreV1.Namespace {
    fileprivate init(named name: String) {
        self.init {
            $0.metadata.name = name
            $0.spec.finalizers = ["kubernetes"]
        }
    }
}
