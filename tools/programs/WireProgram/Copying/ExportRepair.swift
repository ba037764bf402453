import Kubernetes
import Manifests
import Wire

/// A change to an object that `kubectl get` or an earlier version of `export` has written with ties to its cluster.
/// Without it, a Job would be rejected, a claim lost, and a volume deleted.
struct ExportRepair {
    let index: Int
    let object: ValueMap
    let warning: String?

    static func all(for manifests: [Manifest]) -> [ExportRepair] {
        func objects(_ kind: String) -> [(index: Int, object: ValueMap)] {
            manifests.indices.compactMap { index in
                guard manifests[index].identity.qualifiedKind == kind else { return nil }
                return manifests[index].content.map { (index, $0) }
            }
        }
        let claims = objects("PersistentVolumeClaim")
        let claimed = Set(claims.map { $0.object.text("spec", "volumeName") })
        let volumes: [ExportRepair] = objects("PersistentVolume").compactMap { index, volume in
            repair(volume: volume, index, isClaimed: claimed.contains(volume.text("metadata", "name")))
        }
        return volumes + claims.compactMap { repair(claim: $0.object, $0.index) }
            + objects("VolumeSnapshotContent.snapshot.storage.k8s.io").compactMap {
                repair(snapshot: $0.object, $0.index)
            }
            + objects("Job.batch").compactMap { repair(job: $0.object, $0.index) }
    }

    /// - Parameter isClaimed: Whether a claim of the same submission names the volume.
    private static func repair(volume: ValueMap, _ index: Int, isClaimed: Bool) -> ExportRepair? {
        guard !volume.text("spec", "claimRef", "uid").isEmpty else { return nil }
        var object: ValueMap = volume
        var changes: [String] = []
        if isClaimed {
            object.unbindVolume()
            changes.append("without spec.claimRef.uid")
        }
        if object.removeOwners() { changes.append("without its owner references") }
        if object.retainStorage() { changes.append("with the reclaim policy Retain") }
        guard !changes.isEmpty else { return nil }
        return ExportRepair(
            index: index, object: object,
            warning: "sent \(changes.joined(separator: " and ")), since it was bound to a claim that may not be here")
    }

    private static func repair(claim: ValueMap, _ index: Int) -> ExportRepair? {
        guard claim[at: "metadata", "annotations", VolumeAnnotation.bindCompleted] != nil else { return nil }
        var object: ValueMap = claim
        object.unbindClaim()
        let warning: String? =
            object.removeOwners() ? "sent without its owner references, since its owners may not be here" : nil
        return ExportRepair(index: index, object: object, warning: warning)
    }

    private static func repair(snapshot: ValueMap, _ index: Int) -> ExportRepair? {
        var object: ValueMap = snapshot
        guard !snapshot.text("spec", "volumeSnapshotRef", "uid").isEmpty, object.retainStorage() else { return nil }
        return ExportRepair(
            index: index, object: object,
            warning: "sent with the deletion policy Retain, since it was bound to a snapshot that may not be here")
    }

    /// A Job with the labels of another name is left to the server, which rejects it.
    private static func repair(job: ValueMap, _ index: Int) -> ExportRepair? {
        let labels: ValueMap = job.map("spec", "template", "metadata", "labels")
        let selector: ValueMap = job.map("spec", "selector", "matchLabels")
        guard job[at: "spec", "manualSelector"] != .bool(true), labels.text("job-name") == job.text("metadata", "name"),
            selector.count == 1, selector.entries[0].key.hasSuffix("controller-uid")
        else { return nil }
        var object: ValueMap = job
        object.removeGeneratedSelector()
        return ExportRepair(index: index, object: object, warning: nil)
    }
}
