import Kubernetes
import Wire

/// The checks of a pod that are due in its present state. A pod whose containers all run and are ready has none.
struct StartChecks {
    let pod: CoreV1.Pod

    private static let hostnameBytesMax = 63
    private static let fqdnBytesMax = 64

    func problems(_ sources: inout PodSources) -> [PodProblem] {
        let status = pod.status
        let index = PodIndex(pod)
        var problems: [PodProblem] = []
        if !status.hasSandbox {
            problems += VolumeChecks(index: index).problems(&sources)
            problems += [pullSecretProblem(&sources), hostnameProblem].compactMap { $0 }
        }
        let statuses = status.initContainerStatuses + status.containerStatuses + status.ephemeralContainerStatuses
        let byName = statuses.byName
        for container in pod.allContainers {
            let known = byName[container.name]
            let checks = ContainerChecks(container: container, index: index)
            let isToBeCreated = known.map { $0.state.waiting != nil || $0.runsOtherImage(than: container) } ?? true
            if isToBeCreated, let problem = checks.creationProblem(&sources) {
                problems.append(problem)
            } else if isToBeCreated || (known?.state.running != nil && known?.ready == false) {
                problems += checks.probeProblems
            }
        }
        return problems
    }

    /// - Source: pkg/kubelet/kubelet_pods.go of Kubernetes v1.36.
    private func pullSecretProblem(_ sources: inout PodSources) -> PodProblem? {
        var missing: [String] = []
        for name in pod.spec.imagePullSecrets.map(\.name) where !name.isEmpty {
            if case .missing = sources.content(of: PodSources.Reference(kind: .secret, name: name)) {
                missing.append(name)
            }
        }
        guard !missing.isEmpty else { return nil }
        return PodProblem(
            effect: .eventOnly, reason: "FailedToRetrieveImagePullSecret",
            message: "Unable to retrieve some image pull secrets (\(missing.joined(separator: ", "))); "
                + "attempting to pull the image may not succeed.")
    }

    /// - Source: pkg/kubelet/util/util.go of Kubernetes v1.36.
    private var hostnameProblem: PodProblem? {
        let spec = pod.spec
        guard spec.setHostnameAsFQDN == true, !spec.subdomain.isEmpty, !spec.hostNetwork else { return nil }
        let hostname = (spec.hostname.isEmpty ? pod.metadata.name : spec.hostname).prefix(Self.hostnameBytesMax)
        let name = "\(hostname).\(spec.subdomain).\(pod.metadata.namespace).svc.cluster.local"
        guard name.utf8.count > Self.fqdnBytesMax else { return nil }
        return PodProblem(
            effect: .holdsPod, reason: "FailedCreatePodSandBox",
            message: "Failed to create pod sandbox: failed to construct FQDN from pod hostname and cluster domain, "
                + "FQDN \(name) is too long (\(Self.fqdnBytesMax) characters is the max, \(name.utf8.count) "
                + "characters requested)")
    }
}
