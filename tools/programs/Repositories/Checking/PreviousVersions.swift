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

    /// Whether a kustomization can make the second name of the first, with a prefix, a suffix or another hash.
    static func mayRename(_ name: String, to other: String) -> Bool {
        other.contains(String(withoutHash(name).dropLast { $0 == "-" }))
    }

    /// Removes the hash that kustomize appends to the name of a generated object, but not its hyphen.
    static func withoutHash(_ name: String) -> String {
        guard let hash = name.split(separator: "-").last, hash.count == 10,
            hash.allSatisfy({ "2456789bcdfghkmt".contains($0) })
        else { return name }
        return String(name.dropLast(hash.count))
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
    /// The objects of all sources of each deployment.
    private var byDeployment: [Unit.ID: Objects] = [:]
    /// The directories of the layout that have objects in both versions, and so are not renamed.
    private let keptDirectories: Set<Path>
    /// The objects of units that no longer exist, for units that have moved.
    private var unmatched: Objects = [:]
    /// The objects that have left a plain directory.
    private var departed: Objects = [:]
    /// The objects of named files, which have no place.
    private var named: Objects = [:]

    init(_ previous: Repository, of current: Repository, _ trees: Trees, namespace: String) {
        repository = previous
        self.trees = trees
        self.namespace = namespace
        keptDirectories = Set(Self.directories(of: current)).intersection(
            Self.directories(of: previous).map { trees.current($0) })
        let existing = Set(current.units.filter { !$0.isNamed && (!$0.entries.isEmpty || $0.needsRendering) }.map(\.id))
        let plain = Dictionary(grouping: current.units.filter { !$0.needsRendering }, by: \.id)
        for (index, unit) in previous.units.enumerated() {
            let id: Unit.ID = trees.current(unit.id)
            indices[id] = index
            var objects: Objects = [:]
            for case (let entry, .success(let manifest)) in unit.entries.enumerated() where unit.isAsApplied {
                let object = Object(position: Position(unit: index, entry: entry), manifest: manifest)
                objects[key(of: manifest, in: unit), default: []].append(object)
            }
            if let whole = unit.deploymentID {
                byDeployment[trees.current(whole), default: [:]].merge(objects, uniquingKeysWith: +)
            }
            if !unit.isNamed, !unit.needsRendering {
                let staying = Set(plain[id]?.flatMap { now in now.manifests.map { key(of: $0, in: now) } } ?? [])
                departed.merge(objects.filter { !staying.contains($0.key) }, uniquingKeysWith: +)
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

    private static func directories(of repository: Repository) -> [Path] {
        (repository.units + repository.outsideUnits).filter { !$0.entries.isEmpty || $0.needsRendering }.map {
            ($0.ancestors.first ?? $0.id).directory
        }
    }

    /// Returns the earlier version of a unit.
    func unit(_ id: Unit.ID) -> Unit? { indices[id].map { repository.units[$0] } }

    func key(of manifest: Manifest, in unit: Unit) -> ObjectKey {
        var object: ObjectIdentity = manifest.identity
        if !unit.kustomizations.isEmpty, ["ConfigMap", "Secret"].contains(object.qualifiedKind) {
            object.name = ObjectKey.withoutHash(object.name)
        }
        return ObjectKey(object, namespace: unit.namespace ?? namespace)
    }

    /// Returns the earlier versions by the indices of the entries.
    func objects(for unit: Unit) -> [Int: Object] {
        guard unit.isAsApplied else { return [:] }
        let own: Objects? = indices[unit.id].flatMap { byUnit[$0] }
        let whole: Objects = unit.deploymentID.flatMap { byDeployment[$0] } ?? [:]
        var taken: Set<Position> = []
        var found: [Int: Object] = [:]
        for case (let index, .success(let manifest)) in unit.entries.enumerated() {
            let key: ObjectKey = key(of: manifest, in: unit)
            let moved: [Object]? = unmatched[key]?.filter { mayBecome(repository.units[$0.position.unit], unit) }
            let same: [Object]? = own?[key] ?? whole[key]
            let candidates: [Object] = same ?? (own == nil ? moved : nil) ?? named[key] ?? relocated(key, to: unit)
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

    /// Returns the objects that have moved up or down to a plain directory. A sibling directory can be another cluster.
    private func relocated(_ key: ObjectKey, to unit: Unit) -> [Object] {
        guard !unit.needsRendering else { return [] }
        return departed[key, default: []].filter { object in
            let source = trees.current(repository.units[object.position.unit].directory)
            return source.contains(unit.directory) || unit.directory.contains(source)
        }
    }

    /// Returns the versions that applying the unit updates: those of each object's first copy, of its second, and so on.
    func updated(by unit: Unit) -> [[Int: Manifest]] {
        guard unit.deployment?.recreates != true else { return [] }
        var counts: [ObjectKey: Int] = [:]
        var rounds: [[Int: Manifest]] = []
        let earlier: [Int: Object] = objects(for: unit)
        for case (let index, .success(let manifest)) in unit.entries.enumerated() {
            let key = key(of: manifest, in: unit)
            let round = counts[key, default: 0]
            counts[key] = round + 1
            if round == rounds.count { rounds.append([:]) }
            guard let old = earlier[index]?.manifest, old.identity.name == manifest.identity.name,
                !Self.isRecreated(manifest), round == 0 || old.bytes != manifest.bytes
            else { continue }
            rounds[round][index] = old
        }
        return rounds
    }

    /// Hooks are deleted before they are created, and so is what Flux or Argo CD is told to force.
    private static func isRecreated(_ manifest: Manifest) -> Bool {
        let annotations: Outline? = manifest.outline?["metadata"]?["annotations"]
        let sync: String = annotations?["argocd.argoproj.io/sync-options"]?.text ?? ""
        if sync.contains("Replace=true"), sync.contains("Force=true") { return true }
        return annotations?["helm.sh/hook"] != nil || annotations?["argocd.argoproj.io/hook"] != nil
            || annotations?["kustomize.toolkit.fluxcd.io/force"]?.text?.lowercased() == "enabled"
    }

    /// Whether an object that leads to the earlier deployment is deleted, and takes the deployed objects with it.
    private func isPruned(_ old: Unit, despite new: Unit) -> Bool {
        guard let before = old.ancestors.first else { return false }
        guard let after = new.ancestors.first else { return old.deployment?.orphans == false }
        let places: Set<Path> = [trees.current(before.directory), after.directory]
        // Another directory or environment can be another cluster.
        let isSameStart: Bool =
            (places.count == 1 || places.isDisjoint(with: keptDirectories))
            && old.deployer?.values.map(\.name) == new.deployer?.values.map(\.name)
        let keptCount: Int = isSameStart ? zip(old.owners, new.owners).prefix { $0.isSame(as: $1) }.count : 0
        return keptCount < old.owners.count && !old.owners[keptCount...].contains(where: \.orphans)
    }

    /// The releases of a chart have the same objects, so a new environment must not pass for a removed one.
    private func mayBecome(_ old: Unit, _ new: Unit) -> Bool {
        guard !isPruned(old, despite: new) else { return false }
        guard let before = old.release, let after = new.release, old.variant != new.variant else { return true }
        return before.isDeployment == after.isDeployment && before.name == after.name
            && before.values.map(\.name) == after.values.map(\.name)
            && old.deployer?.values.map(\.name) == new.deployer?.values.map(\.name)
    }
}
