import Manifests
import Wire

extension CreationOrder {
    /// Moves each object behind the owners that it names without a uid, which an atomic batch fills in from earlier objects.
    static func placingOwnersFirst(_ order: [Int], in manifests: [Manifest], _ settings: WriteSettings) -> [Int] {
        let named: [[String]: [Int]] = Dictionary(grouping: order) {
            [manifests[$0].identity.qualifiedKind, manifests[$0].identity.name]
        }
        func owners(of index: Int) -> [Int] {
            let namespace: String = settings.namespace(of: manifests[index])
            return manifests[index].ownersWithoutUID.compactMap { (owner: ObjectIdentity) -> Int? in
                let candidates: [Int] = named[[owner.qualifiedKind, owner.name]] ?? []
                return candidates.first { settings.namespace(of: manifests[$0]) == namespace }
                    ?? candidates.first { manifests[$0].identity.namespace.isEmpty }
            }
        }
        var result: [Int] = []
        var placed: Set<Int> = []
        // By the owner that they wait for.
        var dependents: [Int: [Int]] = [:]
        for first in order {
            var ready: [Int] = [first]
            while let index = ready.popLast() {
                if let owner = owners(of: index).first(where: { !placed.contains($0) }) {
                    dependents[owner, default: []].append(index)
                    continue
                }
                result.append(index)
                placed.insert(index)
                ready += (dependents.removeValue(forKey: index) ?? []).reversed()
            }
        }
        // The server rejects the objects of a cycle.
        return result + order.filter { !placed.contains($0) }
    }
}

extension Manifest {
    fileprivate var ownersWithoutUID: [ObjectIdentity] {
        let references: [Value] = content?[at: "metadata"]?.items("ownerReferences") ?? []
        return references.compactMap(\.asMap).filter { $0.text("uid").isEmpty }.map {
            ObjectIdentity(apiVersion: $0.text("apiVersion"), kind: $0.text("kind"), name: $0.text("name"))
        }
    }
}
