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
    /// The objects of units that no longer exist, by the directories at which these begin.
    private var unmatched: [Path: Objects] = [:]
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
            if let whole = unit.deploymentID {
                byDeployment[trees.current(whole), default: [:]].merge(objects, uniquingKeysWith: +)
            }
            if unit.isNamed {
                named = objects
            } else if existing.contains(id) {
                byUnit[index] = objects
            } else if !current.replaced.contains(trees.current(unit.ancestors.first ?? unit.id)) {
                unmatched[trees.current(unit.start), default: [:]].merge(objects, uniquingKeysWith: +)
            }
        }
    }

    /// Returns the earlier version of a unit.
    func unit(_ id: Unit.ID) -> Unit? { indices[id].map { repository.units[$0] } }

    /// Returns why the values of an earlier object are not printed, if they are not.
    func privacy(of object: Object) -> Privacy? {
        repository.privacy(ofFile: object.manifest.origin.file, in: repository.units[object.position.unit])
    }

    func privacy(before unit: Unit) -> Privacy? { objects(for: unit).values.compactMap(privacy(of:)).first }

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
        // The files of a plain directory can have equal objects, so each file first gets its own.
        for needsSameFile in unit.needsRendering ? [false] : [true, false] {
            for case (let index, .success(let manifest)) in unit.entries.enumerated() where found[index] == nil {
                let key: ObjectKey = key(of: manifest, in: unit)
                let replaced: [Object]? = replacedObjects(key, by: unit)
                let all: [Object] = own?[key] ?? whole[key] ?? (own == nil ? replaced : nil) ?? named[key] ?? []
                let name: Substring? = manifest.origin.file.split(separator: "/").last
                let candidates: [Object] = all.filter {
                    !taken.contains($0.position)
                        && (!needsSameFile || $0.manifest.origin.file.split(separator: "/").last == name)
                }
                func likeness(_ other: Object) -> (Int, Int) {
                    let names = zip(other.manifest.origin.file.utf8.reversed(), manifest.origin.file.utf8.reversed())
                    return (names.prefix { $0 == $1 }.count, other.manifest.bytes == manifest.bytes ? 1 : 0)
                }
                guard let best = candidates.max(by: { likeness($0) < likeness($1) }) else { continue }
                taken.insert(best.position)
                found[index] = best
            }
        }
        return found
    }

    private func replacedObjects(_ key: ObjectKey, by unit: Unit) -> [Object]? {
        let found: [Object] =
            unit.isNamed
            ? unmatched.values.flatMap { $0[key] ?? [] }.sorted { $0.position.unit < $1.position.unit }
            : (unmatched[unit.start]?[key] ?? []).filter {
                Self.isReplaced(repository.units[$0.position.unit], by: unit)
            }
        return found.isEmpty ? nil : found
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
                !Self.isRecreated(manifest, in: unit), round == 0 || old.bytes != manifest.bytes
            else { continue }
            rounds[round][index] = old
        }
        return rounds
    }

    /// Hooks are deleted before they are created, and so is what Flux or Argo CD is told to force.
    private static func isRecreated(_ manifest: Manifest, in unit: Unit) -> Bool {
        let annotations: Outline? = manifest.outline?["metadata"]?["annotations"]
        let sync: String = annotations?["argocd.argoproj.io/sync-options"]?.text ?? ""
        if sync.contains("Replace=true"), sync.contains("Force=true") { return true }
        // kubectl and kustomize do not know the hooks of Helm.
        let runsHelmHooks: Bool =
            unit.release != nil || unit.owners.last?.qualifiedKind == Deployments.applicationKind
        return runsHelmHooks && annotations?["helm.sh/hook"] != nil || annotations?["argocd.argoproj.io/hook"] != nil
            || annotations?["kustomize.toolkit.fluxcd.io/force"]?.text?.lowercased() == "enabled"
    }

    /// Whether two units that begin at one directory are the same: it has got or lost its kustomization, or the
    /// object that deploys them is in another of its files.
    static func isReplaced(_ old: Unit, by new: Unit) -> Bool {
        guard old.deployment != nil || old.release == nil && new.release == nil else { return false }
        return old.owners.elementsEqual(new.owners, by: mayBeSame)
            && old.deployer?.values.map(\.name) == new.deployer?.values.map(\.name)
    }

    /// An object without a namespace can be in any.
    static func mayBeSame(_ one: ObjectIdentity, _ other: ObjectIdentity) -> Bool {
        one.kind == other.kind && one.name == other.name
            && Set([one.namespace, other.namespace]).subtracting([""]).count <= 1
    }
}
