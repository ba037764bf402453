import APIClient
import Kubernetes
import Wire

/// Labels, annotations and finalizers that Jobs set on their pods.
enum JobPodKey {
    /// Prevents the removal of a pod until the Job's status has counted it.
    static let finalizer = "batch.kubernetes.io/job-tracking"
    /// Label and annotation with the completion index.
    static let index = "batch.kubernetes.io/job-completion-index"
    /// Number of pods of the index that failed before this one.
    static let failures = "batch.kubernetes.io/job-index-failure-count"
    /// Number of those failures that the pod failure policy ignored.
    static let ignoredFailures = "batch.kubernetes.io/job-index-ignored-failure-count"
    static let indexVariable = "JOB_COMPLETION_INDEX"
}

extension ObjectIndex {
    /// Pods by the uid of their Job, except those that are settled: they have ended, the Job has counted them, and its
    /// generated selector still selects them. A long Job has very many of these.
    static let unsettledPodsOfJob: ObjectIndex = podsOfJob(
        only: .pods(
            "unsettled",
            reading: ObjectFields("metadata.finalizers", "status.phase", of: CoreV1.Pod.messageType)
                .union(.labels).union(.ownerReferences)
        ) { pod in
            !pod.hasEnded || pod.isTracked
                || pod.metadata.label("batch.kubernetes.io/controller-uid") != pod.metadata.controllerReference?.uid
        })

    /// Failed pods by the uid of their Job, settled or not.
    static let failedPodsOfJob: ObjectIndex = podsOfJob(
        only: .pods("failed", reading: ObjectFields("status.phase", of: CoreV1.Pod.messageType)) {
            $0.phase == "Failed"
        })

    private static func podsOfJob(only filter: ObjectFilter) -> ObjectIndex {
        ObjectIndex("\(filter.name)-job", reading: .ownerReferences, only: filter) { pod in
            guard let owner = pod.objectMeta.controllerReference, owner.kind == "Job" else { return [] }
            return [owner.uid]
        }
    }
}

extension CoreV1.Pod {
    var isTracked: Bool { metadata.finalizers.contains(JobPodKey.finalizer) }

    /// Nil if the pod has no index, or an invalid one.
    var completionIndex: Int? {
        guard let text = metadata.annotation(JobPodKey.index), let index = Int(text), index >= 0 else {
            return nil
        }
        return index
    }

    /// Of all its containers.
    var restartCount: Int {
        (status.initContainerStatuses + status.containerStatuses).reduce(0) { $0 + $1.restartCount }
    }

    /// Number of earlier failures of its index that count towards the limit.
    var indexFailures: Int { count(JobPodKey.failures) }
    var ignoredIndexFailures: Int { count(JobPodKey.ignoredFailures) }

    private func count(_ annotation: String) -> Int {
        guard let text = metadata.annotation(annotation), let count = Int32(text) else { return 0 }
        return max(0, Int(count))
    }

    /// Removes the finalizer from the pod, even if the pod has changed since it was observed.
    var untracking: Write {
        let patch = """
            {"metadata":{"uid":"\(metadata.uid)",\
            "$deleteFromPrimitiveList/finalizers":["\(JobPodKey.finalizer)"]}}
            """
        return .patch(tree, Patch(.strategic, json: patch))
    }

    /// When the pod ended: the end of its last container, or else when it stopped being ready or was deleted.
    var finishTime: Timestamp {
        if let containersFinishTime { return containersFinishTime }
        if let ready = status.readyCondition, ready.status == "False", let since = ready.lastTransitionTime {
            return since
        }
        if let deadline = metadata.deletionTimestamp {
            return deadline - .seconds(metadata.deletionGracePeriodSeconds ?? 0)
        }
        return metadata.creationTimestamp ?? Timestamp(seconds: 0)
    }

    private var containersFinishTime: Timestamp? {
        let sidecars = Set(spec.initContainers.filter { $0.restartPolicy == "Always" }.map(\.name))
        let statuses =
            status.containerStatuses
            + status.initContainerStatuses.filter { sidecars.contains($0.name) }
        let times = statuses.compactMap { $0.state.terminated?.finishedAt }
        return times.count == statuses.count ? times.max() : nil
    }
}

extension BatchV1.Job {
    private static let podFields: ObjectFields = ObjectFields(
        "metadata.uid", "metadata.annotations", "metadata.finalizers", "status.phase", of: CoreV1.Pod.messageType
    ).union(.ownerReferences)

    /// Whether the Job's plan and status are the same for two states of a pod, such as before and after its binding.
    func decidesAlike(for old: CoreV1.Pod, _ new: CoreV1.Pod) -> Bool {
        guard Self.podFields.isSame(in: old.tree, new.tree), old.isActive, new.isActive, old.isReady == new.isReady,
            old.readySince == new.readySince, old.restartCount == new.restartCount
        else { return false }
        if ObjectFields.labels.isSame(in: old.tree, new.tree) { return true }
        // A binding adds the topology labels of the node. The reconcile reports an invalid selector.
        guard let selector = try? LabelSelector(checked: spec.selector) else { return false }
        return selector.matches(old.tree) == selector.matches(new.tree)
    }

    /// Returns a new pod of this Job.
    ///
    /// - Parameters:
    ///   - index: Its completion index, if the Job is indexed.
    ///   - predecessor: The failed pod of the same index that it replaces, if failures are counted for each index.
    func pod(index: Int?, replacing predecessor: CoreV1.Pod?) -> CoreV1.Pod {
        var pod = CoreV1.Pod(from: spec.template, for: tree)
        if !pod.isTracked { pod.metadata.finalizers.append(JobPodKey.finalizer) }
        guard let index else { return pod }
        pod.metadata.generateName = podNamePrefix(index)
        pod.metadata.labels[JobPodKey.index] = "\(index)"
        pod.metadata.annotations[JobPodKey.index] = "\(index)"
        pod.spec.hostname = "\(metadata.name)-\(index)"
        pod.spec.initContainers = pod.spec.initContainers.map(\.knowingIndex)
        pod.spec.containers = pod.spec.containers.map(\.knowingIndex)
        if spec.backoffLimitPerIndex != nil {
            let (failures, ignored) = failureCounts(after: predecessor)
            pod.metadata.annotations[JobPodKey.failures] = "\(failures)"
            if ignored > 0 { pod.metadata.annotations[JobPodKey.ignoredFailures] = "\(ignored)" }
        }
        return pod
    }

    /// `once-3-`, truncated to the length that the server keeps of such a prefix.
    private func podNamePrefix(_ index: Int) -> String {
        let suffix = "-\(index)-"
        return String(metadata.name.prefix(58 - suffix.utf8.count)) + suffix
    }

    /// The failure counts for the annotations of the pod that replaces `pod`.
    private func failureCounts(after pod: CoreV1.Pod?) -> (counted: Int, ignored: Int) {
        guard let pod else { return (0, 0) }
        let (counted, ignored) = (pod.indexFailures, pod.ignoredIndexFailures)
        return judge(pod).isCounted ? (counted + 1, ignored) : (counted, ignored + 1)
    }
}

extension CoreV1.Container {
    /// The container with an environment variable that contains the pod's completion index.
    fileprivate var knowingIndex: CoreV1.Container {
        if env.contains(where: { $0.name == JobPodKey.indexVariable }) { return self }
        var container = self
        container.env.append(
            CoreV1.EnvVar {
                $0.name = JobPodKey.indexVariable
                $0.valueFrom = CoreV1.EnvVarSource {
                    $0.fieldRef = CoreV1.ObjectFieldSelector {
                        $0.fieldPath = "metadata.labels['\(JobPodKey.index)']"
                    }
                }
            })
        return container
    }
}
