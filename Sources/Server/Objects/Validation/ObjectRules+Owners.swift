internal import Kubernetes
public import Wire

extension ObjectRules {
    /// Removes duplicate owner references. Returns their uids.
    public static func removeRepeatedOwners(from tree: inout Message) -> [String] {
        let references = metadata(of: tree).ownerReferences
        guard references.count > 1 else { return [] }
        var seen: Set<MetaV1.OwnerReference> = []
        var repeated: [String] = []
        let kept = references.filter { reference in
            if seen.insert(reference).inserted { return true }
            repeated.append(reference.uid)
            return false
        }
        guard !repeated.isEmpty else { return [] }
        tree.modify("metadata") { (metadata: inout MetaV1.ObjectMeta) in
            metadata.ownerReferences = kept
        }
        return repeated
    }
}
