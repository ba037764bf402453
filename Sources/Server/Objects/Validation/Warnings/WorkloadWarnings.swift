import APIErrors
internal import Kubernetes
internal import Wire

/// Warnings about pods and workload kinds.
enum WorkloadWarnings {
    /// Holds for a workload that may have warnings about its name or its pod template.
    static let mayApply: FieldCondition = PodWarnings.ofUnusualName || .some("spec.template", PodWarnings.mayApply)

    static func pod(_ pod: CoreV1.Pod, old: CoreV1.Pod?) -> [Diagnostic] {
        // Pods are updated often, and rarely by users.
        guard old == nil else { return [] }
        return PodWarnings.ofName(pod.metadata.name, usedIn: "the Pod's hostname")
            + PodWarnings.of(pod.spec, pod.metadata)
    }

    static func podTemplate(_ new: CoreV1.PodTemplate, old: CoreV1.PodTemplate?) -> [Diagnostic] {
        new.template == old?.template ? [] : PodWarnings.of(new.template, at: "template")
    }

    static func daemonSet(_ new: AppsV1.DaemonSet, old: AppsV1.DaemonSet?) -> [Diagnostic] {
        guard new.spec.template != old?.spec.template else { return [] }
        return PodWarnings.of(new.spec.template, at: "spec.template")
    }

    static func deployment(_ new: AppsV1.Deployment, old: AppsV1.Deployment?) -> [Diagnostic] {
        name(new.metadata, old?.metadata)
            + changed(new.metadata, old?.metadata) {
                PodWarnings.of(new.spec.template, at: "spec.template")
            }
    }

    static func replicaSet(_ new: AppsV1.ReplicaSet, old: AppsV1.ReplicaSet?) -> [Diagnostic] {
        name(new.metadata, old?.metadata)
            + changed(new.metadata, old?.metadata) {
                PodWarnings.of(new.spec.template, at: "spec.template")
            }
    }

    static func replicationController(
        _ new: CoreV1.ReplicationController, old: CoreV1.ReplicationController?
    ) -> [Diagnostic] {
        name(new.metadata, old?.metadata)
            + changed(new.metadata, old?.metadata) {
                new.spec.template.map { PodWarnings.of($0, at: "spec.template") } ?? []
            }
    }

    static func statefulSet(_ new: AppsV1.StatefulSet, old: AppsV1.StatefulSet?) -> [Diagnostic] {
        var warnings = changed(new.metadata, old?.metadata) {
            PodWarnings.of(new.spec.template, at: "spec.template")
        }
        for (index, claim) in new.spec.volumeClaimTemplates.enumerated() {
            warnings += QuantityWarnings.of(claim.spec, at: "spec.volumeClaimTemplates[\(index)]")
        }
        if let limit = new.spec.revisionHistoryLimit, limit < 0 {
            warnings.append(
                Diagnostic(
                    .suspicious, at: "spec.revisionHistoryLimit",
                    "a negative value retains all historical "
                        + "revisions; a value >= 0 is recommended"))
        }
        return warnings
    }

    static func job(_ new: BatchV1.Job, old: BatchV1.Job?) -> [Diagnostic] {
        name(new.metadata, old?.metadata)
            + changed(new.metadata, old?.metadata) { job(new.spec, at: "spec") }
    }

    static func cronJob(_ new: BatchV1.CronJob, old: BatchV1.CronJob?) -> [Diagnostic] {
        let warnings =
            name(new.metadata, old?.metadata)
            + changed(new.metadata, old?.metadata) {
                job(new.spec.jobTemplate.spec, at: "spec.jobTemplate.spec")
            }
        guard old != nil, new.spec.schedule.contains("TZ") else { return warnings }
        return warnings + [
            Diagnostic(
                .deprecated, field: "spec.schedule",
                text: "cannot use TZ or CRON_TZ in spec.spec.schedule, use timeZone instead, "
                    + "see https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/ for more "
                    + "details")
        ]
    }

    private static func job(_ spec: BatchV1.JobSpec, at path: String) -> [Diagnostic] {
        var warnings: [Diagnostic] = []
        if spec.completionMode == "Indexed", let completions = spec.completions,
            completions > 100_000, let parallelism = spec.parallelism, parallelism > 10_000
        {
            warnings.append(
                Diagnostic(
                    .suspicious, at: path,
                    "In Indexed Jobs with a number of completions higher than "
                        + "10^5 and a parallelism higher than 10^4, Kubernetes might not be able to track "
                        + "completedIndexes when a big number of indexes fail"))
        }
        return warnings + PodWarnings.of(spec.template, at: "\(path).template")
    }

    /// Warnings about the name, which is a prefix of the names of the object's pods.
    private static func name(_ new: MetaV1.ObjectMeta, _ old: MetaV1.ObjectMeta?) -> [Diagnostic] {
        old == nil ? PodWarnings.ofName(new.name, usedIn: "Pod names and hostnames") : []
    }

    /// Warnings about a specification, if it is new or has changed.
    private static func changed(
        _ new: MetaV1.ObjectMeta, _ old: MetaV1.ObjectMeta?, _ warnings: () -> [Diagnostic]
    ) -> [Diagnostic] {
        new.generation == old?.generation ? [] : warnings()
    }
}
