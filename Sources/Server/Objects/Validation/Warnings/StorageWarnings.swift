import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about volumes, claims and drivers.
enum StorageWarnings {
    static func volume(_ volume: CoreV1.PersistentVolume) -> [Diagnostic] {
        let annotations = volume.metadata.annotations
        var warnings: [Diagnostic] = []
        for (key, text) in [
            (
                "volume.beta.kubernetes.io/storage-class",
                "deprecated since v1.8; use \"storageClassName\" attribute instead"
            ),
            (
                "volume.beta.kubernetes.io/mount-options",
                "deprecated since v1.31; use \"mountOptions\" attribute instead"
            ),
        ] where annotations[key] != nil {
            warnings.append(Diagnostic(.deprecated, at: "metadata.annotations[\(key)]", text))
        }
        if volume.spec.persistentVolumeReclaimPolicy == "Recycle" {
            warnings.append(
                Diagnostic(
                    .deprecated, at: "spec.persistentVolumeReclaimPolicy",
                    "The Recycle reclaim policy is "
                        + "deprecated. Instead, the recommended approach is to use dynamic provisioning."))
        }
        let terms = volume.spec.nodeAffinity?.required?.nodeSelectorTerms ?? []
        for (index, term) in terms.enumerated() {
            warnings += NodeLabelWarnings.term(
                term, at: "spec.nodeAffinity.required.nodeSelectorTerms[\(index)]")
        }
        let source = volume.spec.persistentVolumeSource
        // Kubernetes has no warnings about these two, although they were removed too.
        guard source.flocker == nil, source.quobyte == nil else { return warnings }
        return warnings + VolumeWarnings.removed(in: source.tree, at: "spec")
    }

    static func claim(_ claim: CoreV1.PersistentVolumeClaim) -> [Diagnostic] {
        let annotation = "volume.beta.kubernetes.io/storage-class"
        var warnings: [Diagnostic] = []
        if claim.metadata.annotations[annotation] != nil {
            warnings.append(
                Diagnostic(
                    .deprecated, at: "metadata.annotations[\(annotation)]",
                    "deprecated since v1.8; use "
                        + "\"storageClassName\" attribute instead"))
        }
        return warnings + QuantityWarnings.of(claim.spec, at: "spec")
    }

    static func driver(_ new: StorageV1.CSIDriver, old: StorageV1.CSIDriver?) -> [Diagnostic] {
        let requests = new.spec.tokenRequests
        guard !requests.isEmpty, requests != old?.spec.tokenRequests,
            new.spec.serviceAccountTokenInSecrets == nil
        else { return [] }
        return [
            Diagnostic(
                .suspicious, field: "spec.serviceAccountTokenInSecrets",
                text: "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set "
                    + "to true to prevent possible logging of tokens in volume attributes")
        ]
    }
}
