import APIClient
import APIErrors
import CommandSupport
import Encodings
import KubeClient
import Manifests
import OfflineValidation
import PKI
import Posix
import Wire

/// kubectl's record of applied objects. They have a label, and a parent object lists their kinds and namespaces.
///
/// - Source: pkg/cmd/apply/applyset.go of kubectl.
struct ApplySet {
    /// Where members can be. The kinds are qualified.
    private struct Extent {
        var kinds: Set<String> = []
        var namespaces: Set<String> = []
    }

    private static let idLabel: String = "applyset.kubernetes.io/id"
    private static let memberLabel: String = "applyset.kubernetes.io/part-of"
    private static let parentTypeLabel: String = "applyset.kubernetes.io/is-parent-type"
    private static let toolAnnotation: String = "applyset.kubernetes.io/tooling"
    private static let kindsAnnotation: String = "applyset.kubernetes.io/contains-group-kinds"
    private static let namespacesAnnotation: String = "applyset.kubernetes.io/additional-namespaces"
    /// kubectl rejects a parent of any other tool.
    private static let tool: String = "kubectl"
    /// The kinds of the parents that are created on first use, by the names of their resources.
    private static let builtInParents: [String: String] = [
        "secret": "Secret", "secrets": "Secret", "configmap": "ConfigMap", "configmaps": "ConfigMap", "cm": "ConfigMap",
    ]

    private let cluster: Cluster
    private let parent: ObjectIdentity
    private let id: String
    private var former = Extent()
    private var latest = Extent()

    /// - Parameter reference: `[RESOURCE[.GROUP]/]NAME`
    init(_ reference: String, of objects: PlacedObjects) async throws {
        precondition(
            !objects.manifests.isEmpty, "an empty input would prune everything, and is rejected when it is read")
        let parent: ObjectIdentity = try await Self.parent(reference, objects)
        let name: String = [parent.name, parent.namespace, parent.kind, parent.group].joined(separator: ".")
        cluster = objects.cluster
        self.parent = parent
        id = "applyset-\(Base64.encodeForURL(SHA256.digest(Array(name.utf8))))-v1"
        // kubectl fails for a recorded kind that does not exist.
        for identity in objects.manifests.map(\.identity) where objects.scopes.isNamespaced(identity) != nil {
            latest.kinds.insert(identity.qualifiedKind)
            latest.namespaces.insert(identity.namespace)
        }
        let read: WriteOutcome = try await cluster.current([Manifest(parent, json: [], source: "")])[0]
        if read.isMissing, !parent.isCustom { return }
        guard read.isSuccess else {
            throw problem(read.isMissing ? "does not exist: create it first" : "cannot be read: \(read.message)")
        }
        former = try extent(in: read.metadata)
    }

    private static func parent(_ reference: String, _ objects: PlacedObjects) async throws -> ObjectIdentity {
        let parts: [String] = reference.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2, let name = parts.last, !["", ".", ".."].contains(name) else {
            throw CommandError(.usage, "--applyset takes NAME or RESOURCE/NAME, not \(reference)")
        }
        var parent = ObjectIdentity(apiVersion: "v1", kind: "", namespace: objects.namespace, name: name)
        if let kind = builtInParents[parts.count == 1 ? "secret" : parts[0].lowercased()] {
            parent.kind = kind
        } else {
            let resource: APIResource = try await Discovery(of: objects.cluster).resources(named: [parts[0]])[0]
            let permitted: [ValueMap] = try await objects.cluster.list(
                .definitions, namespace: "", selector: parentTypeLabel)
            guard permitted.contains(where: { $0.text("metadata", "name") == resource.qualifiedName }) else {
                throw CommandError(
                    .usage,
                    "--applyset needs a Secret, a ConfigMap, or a kind whose CRD has the label \(parentTypeLabel)")
            }
            parent.apiVersion = resource.apiVersion
            parent.kind = resource.kind
            if !resource.isNamespaced { parent.namespace = "" }
        }
        guard parent.namespace.isEmpty || objects.isNamespaceNamed else {
            throw CommandError(.usage, "--applyset needs the namespace of its \(parent.kind) in --namespace")
        }
        return parent
    }

    private func extent(in metadata: ValueMap) throws -> Extent {
        let annotations: ValueMap = metadata.map("annotations")
        let owner: String = annotations.text(Self.toolAnnotation)
        let name: Substring.UTF8View = owner.utf8[..<(owner.utf8.lastIndex(of: UInt8(ascii: "/")) ?? owner.endIndex)]
        guard name.elementsEqual(Self.tool.utf8) else {
            throw problem("\(owner.isEmpty ? "is no ApplySet" : "belongs to \(owner)"): choose another name")
        }
        guard metadata.text("labels", Self.idLabel) == id, annotations[Self.kindsAnnotation] != nil else {
            throw problem("needs the label \(Self.idLabel)=\(id) and the annotation \(Self.kindsAnnotation)")
        }
        func list(_ key: String) -> Set<String> { Set(annotations.text(key).split(separator: ",").map(String.init)) }
        return Extent(kinds: list(Self.kindsAnnotation), namespaces: list(Self.namespacesAnnotation))
    }

    private func problem(_ text: String) -> CommandError { CommandError("--applyset: \(parent.title) \(text)") }

    func labeled(_ manifest: Manifest) throws -> Manifest {
        var object: ValueMap = try manifest.tree()
        let labels: Value = object[at: "metadata", "labels"] ?? .null
        guard labels == .null || labels.asMap.map({ $0[Self.memberLabel] == nil }) == true else {
            throw CommandError(
                .data, "\(manifest.origin.place): metadata.labels must be a map without \(Self.memberLabel)")
        }
        object[at: "metadata", "labels", Self.memberLabel] = .string(id)
        var member: Manifest = manifest
        member.bytes = Value.map(object).json
        return member
    }

    /// Writes the parent. It must cover every member at all times, also if the command ends early.
    ///
    /// - Parameter keepingFormer: False once the obsolete members are deleted.
    func record(keepingFormer: Bool) async throws {
        let other: Extent = keepingFormer ? former : Extent()
        func list(_ names: Set<String>) -> Value { .string(names.sorted().joined(separator: ",")) }
        var metadata = ValueMap()
        metadata["name"] = .string(parent.name)
        metadata["namespace"] = parent.namespace.isEmpty ? nil : .string(parent.namespace)
        metadata[at: "labels", Self.idLabel] = .string(id)
        metadata["annotations"] = .object([
            Self.toolAnnotation: .string("\(Self.tool)/v\(MartletWire.version)+martlet"),
            Self.kindsAnnotation: list(latest.kinds.union(other.kinds)),
            Self.namespacesAnnotation: list(
                latest.namespaces.union(other.namespaces).subtracting(["", parent.namespace])),
        ])
        let object: Value = .object([
            "apiVersion": .string(parent.apiVersion), "kind": .string(parent.kind), "metadata": .map(metadata),
        ])
        let settings = WriteSettings(
            namespace: parent.namespace, action: .apply(force: true), fieldManager: "\(Self.tool)-applyset")
        var submission = Submission([Manifest(parent, json: object.json, source: "--applyset")], settings)
        await submission.send { try await cluster.write($0, settings, receive: $1) }
        try submission.report()
    }

    /// Returns the members that are not among the applied objects.
    ///
    /// - Throws: Also if deleting them would delete applied objects.
    func obsolete(after applied: [AppliedObject]) async throws -> [Manifest] {
        try Pruning.obsolete(among: await members(), after: applied, parent: parent, mark: "label \(Self.memberLabel)")
    }

    private func members() async throws -> [ValueMap] {
        let namespaces: [String] = former.namespaces.union(latest.namespaces).union([parent.namespace]).subtracting([""]
        ).sorted()
        let lists: [(APIResource, String)] = try await resources().flatMap { resource in
            (resource.isNamespaced ? namespaces : [""]).map { (resource, $0) }
        }
        let selector: String = "\(Self.memberLabel)=\(id)"
        return try await Cluster.concurrently(lists) { [cluster] list in
            try await cluster.list(list.0, namespace: list.1, selector: selector)
        }.flatMap { $0 }
    }

    /// Leaves out the kinds that do not exist, and so have no objects.
    private func resources() async throws -> [APIResource] {
        let versions: [String] = try await cluster.client.apiVersions()
        let candidates: [[ObjectIdentity]] = former.kinds.union(latest.kinds).sorted().map { qualified in
            let kind = String(qualified.prefix { $0 != "." })
            return versions.map { ObjectIdentity(apiVersion: $0, kind: kind) }.filter { $0.qualifiedKind == qualified }
        }
        let found = try await cluster.resources(ofKinds: Set(candidates.joined()))
        return try candidates.compactMap { kinds -> APIResource? in
            let results: [Result<APIResource, APIError>] = kinds.compactMap { found[$0] }
            for case .success(let resource) in results { return resource }
            for case .failure(let error) in results where !error.isNotFound { throw error }
            return nil
        }
    }
}
