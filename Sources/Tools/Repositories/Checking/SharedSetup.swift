import Manifests
import OfflineValidation
import Wire

/// The namespaces, limit ranges and admission policies that apply to the objects of other units.
struct SharedSetup {
    private struct Offer {
        let unit: Int
        let directory: Path
        /// The offer applies to the units in this directory and below it.
        let scope: Path
        let manifests: [Manifest]
    }

    private var offers: [Offer] = []

    private static let decidingKinds: Set = [
        "Namespace", "LimitRange", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding",
        "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding",
    ]
    /// A unit with no kinds but these and the deciding ones sets up a cluster for other units.
    private static let accompanyingKinds: Set = [
        "CustomResourceDefinition", "ResourceQuota", "NetworkPolicy", "ServiceAccount", "Role", "RoleBinding",
        "ClusterRole", "ClusterRoleBinding", "PriorityClass", "StorageClass",
    ]

    /// Returns the kinds that decide about other objects, including the parameters of policies.
    static func kinds(among manifests: [Manifest]) -> Set<String> {
        let policies: [Manifest] = manifests.filter { decidingKinds.contains($0.identity.kind) }
        return decidingKinds.union(policies.compactMap { $0.content?[at: "spec", "paramKind", "kind"]?.asString })
    }

    /// - Parameter named: The directories on the command line.
    init(_ units: [Unit], named: [Path]) {
        let everywhere = Path.root
        let kinds: Set<String> = units.reduce(into: []) { $0.formUnion(Self.kinds(among: $1.manifests)) }
        for (index, unit) in units.enumerated() where unit.release == nil {
            let manifests: [Manifest] = unit.manifests
            let shared: [Manifest] = manifests.filter { kinds.contains($0.identity.kind) }
            guard !shared.isEmpty else { continue }
            let isSetup: Bool =
                shared.count + manifests.count { Self.accompanyingKinds.contains($0.identity.kind) } >= manifests.count
                && !units.contains {
                    !$0.entries.isEmpty && $0.directory != unit.directory && unit.directory.contains($0.directory)
                }
            let isGlobal: Bool = unit.isNamed || isSetup && named.contains(unit.directory)
            let scope: Path = isGlobal ? everywhere : isSetup ? unit.directory.parent : unit.directory
            offers.append(Offer(unit: index, directory: unit.directory, scope: scope, manifests: shared))
        }
    }

    /// Whether only the layout suggests that a LimitRange is in the unit's cluster, since it is in a sibling directory.
    func isBorrowedLimitRange(_ manifest: Manifest, by unit: Unit) -> Bool {
        manifest.identity.qualifiedKind == "LimitRange"
            && !offers.contains { offer in
                (offer.scope == Path.root || offer.directory.contains(unit.directory))
                    && offer.manifests.contains { $0.origin.file == manifest.origin.file }
            }
    }

    /// Returns what applies to a unit from other units. Of several objects with one name, the nearest counts.
    func manifests(for unit: Unit, at index: Int, namespace: String) -> [Manifest] {
        func nearness(_ offer: Offer) -> Int { offer.directory.commonAncestor(with: unit.directory).components.count }
        let offered: [Manifest] = offers.filter {
            $0.unit != index && (unit.isNamed || $0.scope.contains(unit.directory))
        }
        .sorted { nearness($0) > nearness($1) }.flatMap(\.manifests)
        guard !offered.isEmpty else { return [] }
        let own: [Manifest] = unit.manifests
        let kinds: Set<String> = Self.kinds(among: offered + own)
        var known = Set(own.map { ObjectKey($0.identity, namespace: namespace) })
        let namespaces = Set(known.map(\.namespace))
        return offered.filter { manifest in
            let key = ObjectKey(manifest.identity, namespace: namespace)
            let isNeeded: Bool =
                switch key.kind {
                case "Namespace": namespaces.contains(key.name)
                case "LimitRange": namespaces.contains(key.namespace)
                default: kinds.contains(manifest.identity.kind)
                }
            return isNeeded && known.insert(key).inserted
        }
    }
}

extension Verdict {
    /// Turns the errors that the object has only with these LimitRanges into warnings that name them.
    mutating func blame(_ ranges: [Manifest], unlessIn own: Verdict) {
        let names = ranges.map { "\($0.identity.name) of \($0.origin.file)" }.joined(separator: ", ")
        for (index, finding) in findings.enumerated()
        where finding.severity == .error && !finding.isAboutUpdate && !own.findings.contains(finding) {
            findings[index].severity = .warning
            findings[index].suggestion = "only if its cluster has the LimitRange \(names)"
        }
    }
}
