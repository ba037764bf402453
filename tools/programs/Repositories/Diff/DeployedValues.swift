import Manifests
import OfflineValidation
import Wire

/// Finds the values and variables of deployments that may reach a Secret.
///
/// A template can encode or hash a value, so only a complete rendering without Secrets shows that it reaches none.
struct DeployedValues {
    private let units: [Unit]
    /// The deployments that take values or variables from a ConfigMap, by its name.
    private var readers: [String: [ObjectIdentity]] = [:]

    private static let valuePaths: [String] = [
        "spec.values", "spec.postBuild.substitute", "spec.generators", "spec.templatePatch", "spec.valuesContent",
        "spec.set",
    ]
    private static let sourcePaths: [String] = ["spec.source", "spec.sources", "spec.template.spec", "spec.patches"]
    /// Has a copy of the whole object.
    private static let lastAppliedPath = #"metadata.annotations["kubectl.kubernetes.io/last-applied-configuration"]"#

    init(in search: DeploymentSearch) {
        units = search.units
        let written: [Manifest] = ["HelmRelease", "Kustomization"].flatMap(search.written.all)
        for manifest in written + units.flatMap(\.manifests)
        where Deployments.kinds.contains(manifest.identity.qualifiedKind) {
            let spec: ValueMap = manifest.content?.map("spec") ?? ValueMap()
            for reference in spec.maps("valuesFrom") + spec.map("postBuild").maps("substituteFrom")
            where reference.text("kind") == "ConfigMap" {
                readers[reference.text("name"), default: []].append(manifest.identity)
            }
        }
    }

    /// Returns the fields of an object, with only the paths of such values.
    func hiding(_ fields: [FieldChange], of manifest: Manifest, in unit: Unit) -> [FieldChange] {
        guard mayFeedSecret(manifest.identity, in: unit) else { return fields }
        return fields.flatMap { field -> [FieldChange] in
            if field.path == Self.lastAppliedPath { return [field.hidden] }
            guard field.isWithin("data") || field.isWithin("binaryData") || Self.hasValues(field) else {
                return [field]
            }
            return PublicSettings.visibleParts(of: field, among: fields, in: manifest)
        }
    }

    private func mayFeedSecret(_ object: ObjectIdentity, in unit: Unit) -> Bool {
        if object.kind == "ConfigMap" {
            let names: Set<String> = [object.name, String(ObjectKey.withoutHash(object.name).dropLast { $0 == "-" })]
            let mayBeRenamed: Bool = unit.kustomizations.contains {
                !$0.content.keeping("namePrefix nameSuffix transformers").entries.isEmpty
            }
            return readers.filter { names.contains($0.key) || mayBeRenamed && object.name.contains($0.key) }
                .flatMap(\.value).contains { Self.mayHaveSecret($0, among: units) }
        }
        // The charts that k3s installs are not rendered.
        if object.group == "helm.cattle.io" { return true }
        return Deployments.kinds.contains(object.qualifiedKind)
            && Self.mayHaveSecret(object, among: units.filter { $0.ancestors.contains(unit.id) })
    }

    private static func hasValues(_ field: FieldChange) -> Bool {
        if (field.old ?? .null) == .null, (field.new ?? .null) == .null { return false }
        if valuePaths.contains(where: field.isWithin) { return true }
        guard sourcePaths.contains(where: field.isWithin) else { return false }
        // An added source is one field, and a patch can set the values of another deployment.
        let text = String(decoding: Value.list([field.old, field.new].compactMap { $0 }).json, as: UTF8.self)
        let isPatch: Bool = field.path.contains(".patches") || text.contains("\"patches\":")
        let words: [String] = isPatch ? ["values", "substitute", "helm", "plugin"] : ["\"helm\":", "\"plugin\":"]
        return field.path.contains(".helm") || field.path.contains(".plugin") || words.contains { text.contains($0) }
    }

    private static func mayHaveSecret(_ object: ObjectIdentity, among units: [Unit]) -> Bool {
        let title = "\(object.kind) \(object.name)"
        let own = Set(units.filter { $0.deployment?.title.utf8.elementsEqual(title.utf8) == true }.map(\.id))
        guard !own.isEmpty else { return true }
        return units.contains { unit in
            guard !own.isDisjoint(with: unit.ancestors + [unit.id]) else { return false }
            guard unit.isRendered, unit.notes.isEmpty, unit.manifests.count == unit.entries.count else { return true }
            return unit.manifests.contains { $0.identity.kind.lowercased() == "secret" }
        }
    }
}
