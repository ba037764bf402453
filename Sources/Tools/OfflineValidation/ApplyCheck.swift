import Manifests
import Registry
import Wire

/// Finds what a dry run of a create accepts, but one way of applying or etcd rejects.
struct ApplyCheck {
    private let manifest: Manifest
    private let content: ValueMap
    private let resource: ResourceDefinition

    private static let lastApplied: String = "kubectl.kubernetes.io/last-applied-configuration"
    private static let annotationBytesMax: Int = 256 << 10

    init(_ manifest: Manifest, content: ValueMap, _ resource: ResourceDefinition) {
        self.manifest = manifest
        self.content = content
        self.resource = resource
    }

    /// Returns the findings other than ``mergeFindings(_:)``.
    func findings(accepted object: EncodedObject) -> [Finding] {
        [managedFields, generatedName, lastAppliedSize, storedSize(object)].compactMap { $0 }
    }

    /// Returns why server-side apply cannot merge the object, such as two list items with the same key.
    func mergeFindings(_ severity: Finding.Severity) -> [Finding] {
        AppliedFieldError.all(in: content, as: resource.type).map { error in
            manifest.finding(
                .serverSideApply, severity, at: error.field,
                "server-side apply fails: \(AppliedFieldError.message([error]))")
        }
    }

    private var managedFields: Finding? {
        guard case .list? = content[at: "metadata", "managedFields"] else { return nil }
        return manifest.finding(
            .serverSideApply, .warning, at: "metadata.managedFields",
            "server-side apply fails: metadata.managedFields must be nil", suggestion: "remove the field")
    }

    private var generatedName: Finding? {
        // Argo CD and Helm create their hooks.
        guard manifest.identity.name.isEmpty,
            ["argocd.argoproj.io/hook", "helm.sh/hook"].allSatisfy({ content[at: "metadata", "annotations", $0] == nil }
            )
        else { return nil }
        return manifest.finding(
            .clientSideApply, .warning, at: "metadata.generateName",
            "an object without a name can be created, but not applied", suggestion: "use kubectl create")
    }

    private var lastAppliedSize: Finding? {
        // The annotations count twice, and an escaped character takes six bytes.
        guard manifest.bytes.count * 7 > Self.annotationBytesMax else { return nil }
        var applied = content
        applied[at: "metadata", "annotations", Self.lastApplied] = nil
        let others = applied.map("metadata", "annotations").entries.reduce(0) { sum, entry in
            if case .string(let text) = entry.value { sum + entry.key.utf8.count + text.utf8.count } else { sum }
        }
        let size = others + Self.lastApplied.utf8.count + Value.map(applied).json.count
        guard size > Self.annotationBytesMax else { return nil }
        return manifest.finding(
            .clientSideApply, .warning,
            "client-side apply fails: its copy of the object makes the annotations \(size) bytes long, "
                + "and the limit is \(Self.annotationBytesMax)", suggestion: "use server-side apply")
    }

    private func storedSize(_ object: EncodedObject) -> Finding? {
        // An object that the server has accepted can be decoded.
        guard object.bytes.count > EtcdSize.surelyFittingBytesMax, var tree = try? object.tree(),
            EtcdSize.of(tree) > EtcdSize.bytesMax
        else { return nil }
        tree.managedFields = nil
        let size: Int = EtcdSize.of(tree)
        let limit: String = "etcd accepts \(EtcdSize.bytesMax) bytes by default"
        guard size > EtcdSize.bytesMax else {
            return manifest.finding(
                .serverSideApply, .warning,
                "server-side apply fails: the object is too large with its managed fields, and \(limit)",
                suggestion: "use kubectl create or replace")
        }
        return manifest.finding(
            .objectSize, .error, "the object takes \(size) bytes, and \(limit)",
            suggestion: "move large values to other objects or to a volume")
    }
}
