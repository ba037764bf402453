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
    private typealias Objects = [ObjectKey: [Manifest]]

    private let base: Path
    private let namespace: String
    private var byPlace: [String: Objects] = [:]
    /// The objects of units that no longer exist, for units that have moved.
    private var unmatched: Objects = [:]
    /// The objects of named files, which have no place.
    private var named: Objects = [:]

    private var renderedPlaces: Set<String> = []

    init(_ previous: Repository, of current: Repository, namespace: String) {
        base = current.names.base
        self.namespace = namespace
        let places = Set(
            current.units.filter { !$0.isNamed && (!$0.entries.isEmpty || $0.needsRendering) }.map {
                Self.place(of: $0, in: base)
            })
        for unit in previous.units {
            let place: String = Self.place(of: unit, in: previous.names.base)
            if unit.isRendered { renderedPlaces.insert(place) }
            // Without its patches, a resource is not what was applied.
            let objects: Objects = Dictionary(grouping: unit.isRendered == unit.needsRendering ? unit.manifests : []) {
                ObjectKey($0.identity, namespace: namespace)
            }
            if unit.isNamed {
                named = objects
            } else if places.contains(place) {
                byPlace[place, default: [:]].merge(objects, uniquingKeysWith: +)
            } else {
                unmatched.merge(objects, uniquingKeysWith: +)
            }
        }
    }

    func hasRendered(_ unit: Unit) -> Bool { renderedPlaces.contains(Self.place(of: unit, in: base)) }

    /// Returns the earlier versions by the indices of the entries. Only the first copy of an object has one.
    func manifests(for unit: Unit) -> [Int: Manifest] {
        guard unit.isRendered == unit.needsRendering else { return [:] }
        let objects: Objects = (unit.isNamed ? nil : byPlace[Self.place(of: unit, in: base)]) ?? unmatched
        var seen: Set<ObjectKey> = []
        var found: [Int: Manifest] = [:]
        for case (let index, .success(let manifest)) in unit.entries.enumerated() {
            let key = ObjectKey(manifest.identity, namespace: namespace)
            guard let candidates = objects[key] ?? named[key], seen.insert(key).inserted else { continue }
            func likeness(_ other: Manifest) -> Int {
                zip(other.origin.file.utf8.reversed(), manifest.origin.file.utf8.reversed()).prefix { $0 == $1 }.count
            }
            found[index] = candidates.max { likeness($0) < likeness($1) }
        }
        return found
    }

    private static func place(of unit: Unit, in base: Path) -> String {
        "\(unit.variant) \(unit.directory.relative(to: base))"
    }
}
