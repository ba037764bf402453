import APIClient
import APIErrors
import Controllers
import Kubernetes
import Manifests
import Registry
import Wire

/// Checks what controllers would create for an accepted object, and reports it at the object's templates.
///
/// All findings are warnings: the API server accepts the object, and a webhook may change its pods.
struct DependentCheck {
    let cluster: ScratchCluster
    let hasPolicies: Bool

    /// A diagnostic about a dependent, with its path in the owner.
    private struct Problem {
        let kind: String
        let isRejection: Bool
        let diagnostic: Diagnostic
        var path: String
    }

    /// - Parameter known: The findings about the object itself, which are not repeated.
    func findings(of object: EncodedObject, _ diagnosis: Diagnosis, known: [Finding]) async -> [Finding] {
        guard Dependent.ownerTypes.contains(object.type) else { return [] }
        let problems: [Problem]
        do throws(APIError) { problems = try await self.problems(below: object.tree()) } catch {
            return [diagnosis.manifest.finding(.notChecked, .warning, "its pods were not checked: \(error.message)")]
        }
        return problems.compactMap { problem in
            let outcome = problem.isRejection ? "would be rejected" : "would get a warning"
            var diagnostic = Diagnostic(
                problem.diagnostic.cause, field: problem.path,
                text: "its \(problem.kind)s \(outcome): \(problem.diagnostic.text)")
            diagnostic.hints.value = problem.diagnostic.hints.value
            guard var finding = diagnosis.finding(about: diagnostic, .warning) else { return nil }
            if case .validation = diagnostic.cause { finding.rule = .failedCreate }
            if problem.path == "metadata.name", finding.rule == .failedCreate {
                finding.suggestion = "use a shorter name without dots"
            }
            return known.contains { $0.rule == finding.rule && $0.cause == finding.cause } ? nil : finding
        }
    }

    private func problems(below owner: Message) async throws(APIError) -> [Problem] {
        var all: [Problem] = []
        for dependent in Dependent.all(of: owner) {
            for var problem in try await problems(of: dependent, owner) {
                problem.path = path(of: problem, dependent, in: owner)
                all.append(problem)
            }
        }
        return all
    }

    /// The paths are those in the dependent.
    private func problems(of dependent: Dependent, _ owner: Message) async throws(APIError) -> [Problem] {
        var dependent = dependent
        // Only a policy can reject the ReplicaSet of a valid Deployment.
        if !hasPolicies, var set = AppsV1.ReplicaSet(dependent.object) {
            set.metadata.uid = owner.objectMeta.uid
            return try await problems(below: set.tree)
        }
        if let pod = CoreV1.Pod(dependent.object) { dependent.object = await prepared(pod).tree }
        let response = await cluster.create(dependent)
        func problem(_ diagnostic: Diagnostic, isRejection: Bool) -> Problem {
            Problem(
                kind: dependent.object.type.kind, isRejection: isRejection, diagnostic: diagnostic,
                path: diagnostic.hints.path ?? diagnostic.field)
        }
        let warnings = response.warnings.filter { $0.cause.rule == .admissionPolicy }.map {
            problem($0, isRejection: false)
        }
        if let created = response.object { return try await warnings + problems(below: created.tree()) }
        // A StatefulSet uses a claim that exists.
        guard let error = response.error, error.reason != .alreadyExists else { return warnings }
        let reasons =
            error.diagnostics.isEmpty
            ? [Diagnostic(.validation(.forbidden), field: "", text: error.message)] : error.diagnostics
        return warnings + reasons.map { problem($0, isRejection: true) }
    }

    /// Assumes the prerequisites of a pod, and that it agrees with those that are not among the files.
    private func prepared(_ pod: CoreV1.Pod) async -> CoreV1.Pod {
        var pod = pod
        await cluster.assume(prerequisites: Assumptions.prerequisites(of: pod.spec, in: pod.metadata.namespace))
        if cluster.isAssumed(SchedulingV1.PriorityClass.messageType, name: pod.spec.priorityClassName) {
            pod.spec.priority = nil
            pod.spec.preemptionPolicy = nil
        }
        if let name = pod.spec.runtimeClassName, cluster.isAssumed(NodeV1.RuntimeClass.messageType, name: name) {
            pod.spec.overhead = [:]
        }
        // A random name would change the messages from run to run.
        if pod.metadata.name.isEmpty {
            pod.metadata.name = GeneratedName.make(prefix: pod.metadata.generateName, random: 0)
        }
        return pod
    }

    /// The fields of a pod or a Job that a controller fills with the owner's name. What the template has there is valid.
    private static let namedFields: Set<String> = [
        "metadata.name", "metadata.generateName", "metadata.labels", "spec.hostname",
    ]

    private func path(of problem: Problem, _ dependent: Dependent, in owner: Message) -> String {
        var path = problem.path
        if case .validation = problem.diagnostic.cause, Self.namedFields.contains(path),
            dependent.object.type === CoreV1.Pod.messageType
                || path == "metadata.name" && dependent.object.type !== CoreV1.PersistentVolumeClaim.messageType
        {
            return "metadata.name"
        }
        // A StatefulSet puts the volumes of its claims first.
        if let set = AppsV1.StatefulSet(owner), let volumes = CoreV1.Pod(dependent.object)?.spec.volumes,
            let index = volumes.indices.first(where: { path.hasPrefix("spec.volumes[\($0)]") })
        {
            guard index >= set.spec.volumeClaimTemplates.count,
                let own = set.spec.template.spec.volumes.firstIndex(where: { $0.name == volumes[index].name })
            else { return "spec.volumeClaimTemplates[\(index)].metadata.name" }
            path = "spec.volumes[\(own)" + path.drop { $0 != "]" }
        }
        return [dependent.template, path].filter { !$0.isEmpty }.joined(separator: ".")
    }
}
