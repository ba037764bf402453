import APIErrors
import Kubernetes
import Wire

/// What a kubelet checks when it sets up a pod's volumes. It ignores volumes that no container uses.
///
/// - Source: pkg/volume/{configmap,secret,projected} and pkg/kubelet/volumemanager of Kubernetes v1.36.
struct VolumeChecks {
    let index: PodIndex

    private var pod: CoreV1.Pod { index.pod }

    /// Admission adds this volume to every pod, and a controller publishes its ConfigMap in every namespace.
    private static let tokenVolumePrefix = "kube-api-access-"

    /// Finds missing ConfigMaps, Secrets, keys and containers.
    func problems(_ sources: inout PodSources) -> [PodProblem] {
        var problems: [PodProblem] = []
        for volume in pod.spec.volumes where !volume.name.hasPrefix(Self.tokenVolumePrefix) {
            let projections = volume.volumeSource.projections
            let containers = volume.volumeSource.referencedContainers
            guard !projections.isEmpty || !containers.isEmpty, index.mountedVolumes.contains(volume.name) else {
                continue
            }
            var errors: [String] = []
            var seen: Set<String> = []
            for error in projections.map({ $0.error(&sources) }) + containers.map(index.errorOfReference) {
                if let error, seen.insert(error).inserted { errors.append(error) }
            }
            guard !errors.isEmpty else { continue }
            let text = errors.count == 1 ? errors[0] : "[\(errors.joined(separator: ", "))]"
            problems.append(Self.failedMount("MountVolume.SetUp failed for volume \(volume.name.quoted) : \(text)"))
        }
        return problems
    }

    /// The problem of a volume whose claim does not exist.
    func missingClaim(_ claim: String, of volume: String) -> PodProblem {
        Self.unprocessed(
            volume,
            "error processing PVC \(pod.metadata.namespace)/\(claim): failed to fetch PVC from API server: "
                + "persistentvolumeclaims \(claim.quoted) not found")
    }

    /// Finds a block device that is mounted, or a file system that is used as a device.
    func modeProblem(of volume: String, mode: String) -> PodProblem? {
        let isWrong = mode == "Block" ? index.mountedVolumes.contains(volume) : index.deviceVolumes.contains(volume)
        let list = mode == "Block" ? "volumeMounts" : "volumeDevices"
        return isWrong
            ? Self.unprocessed(volume, "volume \(volume) has volumeMode \(mode), but is specified in \(list)") : nil
    }

    private static func unprocessed(_ volume: String, _ error: String) -> PodProblem {
        failedMount(
            "Unable to attach or mount volumes: unmounted volumes=[\(volume)], unattached volumes=[], "
                + "failed to process volumes=[\(volume)]: \(error)")
    }

    private static func failedMount(_ message: String) -> PodProblem {
        PodProblem(effect: .holdsPod, reason: "FailedMount", message: message)
    }
}

/// A ConfigMap or Secret whose keys become files.
private struct Projection {
    let reference: PodSources.Reference
    let items: [CoreV1.KeyToPath]

    /// Returns nil for an optional source, which never has an error.
    init?(_ kind: PodSources.Kind, _ name: String, _ items: [CoreV1.KeyToPath], isOptional: Bool?) {
        guard isOptional != true else { return nil }
        reference = PodSources.Reference(kind: kind, name: name)
        self.items = items
    }

    func error(_ sources: inout PodSources) -> String? {
        switch sources.content(of: reference) {
        case .unknown: return nil
        case .missing: return reference.notFound
        case .found(let data, let binaryKeys):
            guard let key = items.map(\.key).first(where: { data[$0] == nil && !binaryKeys.contains($0) }) else {
                return nil
            }
            return reference.kind == .secret
                ? "references non-existent secret key: \(key)" : "configmap references non-existent config key: \(key)"
        }
    }
}

extension CoreV1.VolumeSource {
    /// The containers whose requests or limits become files.
    fileprivate var referencedContainers: [String] {
        let files: [CoreV1.DownwardAPIVolumeFile] = projected?.sources.flatMap { $0.downwardAPI?.items ?? [] } ?? []
        return ((downwardAPI?.items ?? []) + files).compactMap { $0.resourceFieldRef?.containerName }
    }

    fileprivate var projections: [Projection] {
        var all: [Projection?] = []
        if let map = configMap {
            all.append(Projection(.configMap, map.localObjectReference.name, map.items, isOptional: map.optional))
        }
        if let secret { all.append(Projection(.secret, secret.secretName, secret.items, isOptional: secret.optional)) }
        for source in projected?.sources ?? [] {
            if let map = source.configMap {
                all.append(Projection(.configMap, map.localObjectReference.name, map.items, isOptional: map.optional))
            }
            if let secret = source.secret {
                all.append(
                    Projection(.secret, secret.localObjectReference.name, secret.items, isOptional: secret.optional))
            }
        }
        return all.compactMap { $0 }
    }
}
