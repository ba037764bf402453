import Manifests
import Wire

/// Identifies an object in a cluster.
struct ObjectKey: Hashable {
    let kind: String
    let namespace: String
    let name: String

    /// - Parameter namespace: Of objects that name none.
    init(_ object: ObjectIdentity, namespace: String) {
        let isNamespaced: Bool = Schema.kind(object.apiVersion, object.kind)?.resource?.isNamespaced ?? true
        kind = object.qualifiedKind
        self.namespace = !isNamespaced ? "" : object.namespace.isEmpty ? namespace : object.namespace
        name = object.name
    }
}

/// Finds the earlier version of each object in the unit at the same place of an earlier tree.
struct PreviousVersions {
    /// The indices of an object in the earlier tree.
    struct Position: Hashable {
        let unit: Int
        let entry: Int
    }

    struct Object {
        let position: Position
        let manifest: Manifest
    }

    private typealias Objects = [ObjectKey: [Object]]

    let repository: Repository
    let trees: Trees
    private let namespace: String
    /// The indices of the earlier units, by the IDs that they would have now.
    private var indices: [Unit.ID: Int] = [:]
    private var byUnit: [Int: Objects] = [:]
    /// The objects of units that no longer exist, for units that have moved.
    private var unmatched: Objects = [:]
    /// The objects of named files, which have no place.
    private var named: Objects = [:]

    init(_ previous: Repository, of current: Repository, _ trees: Trees, namespace: String) {
        repository = previous
        self.trees = trees
        self.namespace = namespace
        let existing = Set(current.units.filter { !$0.isNamed && (!$0.entries.isEmpty || $0.needsRendering) }.map(\.id))
        for (index, unit) in previous.units.enumerated() {
            let id: Unit.ID = trees.current(unit.id)
            indices[id] = index
            var objects: Objects = [:]
            for case (let entry, .success(let manifest)) in unit.entries.enumerated() where unit.isAsApplied {
                let object = Object(position: Position(unit: index, entry: entry), manifest: manifest)
                objects[key(of: manifest, in: unit), default: []].append(object)
            }
            if unit.isNamed {
                named = objects
            } else if existing.contains(id) {
                byUnit[index] = objects
            } else if !current.replaced.contains(trees.current(unit.ancestors.first ?? unit.id)) {
                unmatched.merge(objects, uniquingKeysWith: +)
            }
        }
    }

    /// Returns the earlier version of a unit.
    func unit(_ id: Unit.ID) -> Unit? { indices[id].map { repository.units[$0] } }

    func key(of manifest: Manifest, in unit: Unit) -> ObjectKey {
        var object: ObjectIdentity = manifest.identity
        // kustomize appends a hash of the content to the name of a generated object.
        if !unit.kustomizations.isEmpty, ["ConfigMap", "Secret"].contains(object.qualifiedKind),
            let hash = object.name.split(separator: "-").last, hash.count == 10,
            hash.allSatisfy({ "2456789bcdfghkmt".contains($0) })
        {
            object.name = String(object.name.dropLast(hash.count))
        }
        return ObjectKey(object, namespace: unit.namespace ?? namespace)
    }

    /// Returns the earlier versions by the indices of the entries.
    func objects(for unit: Unit) -> [Int: Object] {
        guard unit.isAsApplied else { return [:] }
        let own: Objects? = indices[unit.id].flatMap { byUnit[$0] }
        var taken: Set<Position> = []
        var found: [Int: Object] = [:]
        for case (let index, .success(let manifest)) in unit.entries.enumerated() {
            let key: ObjectKey = key(of: manifest, in: unit)
            let moved: [Object]? = unmatched[key]?.filter { Self.mayBecome(repository.units[$0.position.unit], unit) }
            let candidates: [Object] = (own == nil ? moved : own?[key]) ?? named[key] ?? []
            func likeness(_ other: Object) -> (Int, Int) {
                let names = zip(other.manifest.origin.file.utf8.reversed(), manifest.origin.file.utf8.reversed())
                return (names.prefix { $0 == $1 }.count, other.manifest.bytes == manifest.bytes ? 1 : 0)
            }
            guard
                let best = candidates.filter({ !taken.contains($0.position) }).max(by: { likeness($0) < likeness($1) })
            else { continue }
            taken.insert(best.position)
            found[index] = best
        }
        return found
    }

    /// Returns the versions that applying the unit updates. Only the first copy of an object has one.
    func updated(by unit: Unit) -> [Int: Manifest] {
        guard unit.deployment?.recreates != true else { return [:] }
        var seen: Set<ObjectKey> = []
        var found: [Int: Manifest] = [:]
        let earlier: [Int: Object] = objects(for: unit)
        for case (let index, .success(let manifest)) in unit.entries.enumerated()
        where seen.insert(key(of: manifest, in: unit)).inserted && !Self.isRecreated(manifest) {
            if let old = earlier[index]?.manifest, old.identity.name == manifest.identity.name { found[index] = old }
        }
        return found
    }

    /// Hooks are deleted before they are created, and so is what Flux or Argo CD is told to force.
    private static func isRecreated(_ manifest: Manifest) -> Bool {
        let annotations: Outline? = manifest.outline?["metadata"]?["annotations"]
        let sync: String = annotations?["argocd.argoproj.io/sync-options"]?.text ?? ""
        if sync.contains("Replace=true"), sync.contains("Force=true") { return true }
        return annotations?["helm.sh/hook"] != nil || annotations?["argocd.argoproj.io/hook"] != nil
            || annotations?["kustomize.toolkit.fluxcd.io/force"]?.text?.lowercased() == "enabled"
    }

    /// The releases of a chart have the same objects, so a new environment must not pass for a removed one.
    private static func mayBecome(_ old: Unit, _ new: Unit) -> Bool {
        // A deployment of another name prunes the objects, and creates them again.
        if old.release == nil, old.deployment?.orphans == false, old.deployment?.title != new.deployment?.title {
            return false
        }
        guard let before = old.release, let after = new.release, old.variant != new.variant else { return true }
        return before.isDeployment == after.isDeployment && before.name == after.name
            && before.values.map(\.name) == after.values.map(\.name)
            && old.deployer?.values.map(\.name) == new.deployer?.values.map(\.name)
    }
}
