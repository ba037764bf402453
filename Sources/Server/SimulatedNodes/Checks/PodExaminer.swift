import APIClient
import APIErrors
import Kubernetes
import Logging
import Synchronization
import Wire

/// Runs a kubelet's checks on pods: reads the objects that they need, and records a Warning event for each problem.
final class PodExaminer: Sendable {
    /// What keeps a pod from running.
    struct Result {
        /// Whether the pod waits for the volumes of its claims.
        var lacksVolumes = false
        /// Empty unless the pod is in strict mode.
        var problems: [PodProblem] = []
    }

    private let shape: NodeTemplate
    /// Reads the namespaces of pods, and the ConfigMaps and Secrets that pods name.
    private let reader: any APIClient
    private let failures: FailureLog
    private let logger: Logger
    /// Separate from other events, so that a burst of starting containers does not displace warnings.
    private let warnings: EventRecorder
    /// The problems that have an event, by the pod's UID.
    private let reported = Mutex<[String: Set<PodProblem>]>([:])

    init(
        shape: NodeTemplate, reader: any APIClient, watcher: any APIClient, time: any TimeSource, failures: FailureLog,
        logger: Logger
    ) {
        self.shape = shape
        self.reader = reader
        self.failures = failures
        self.logger = logger
        warnings = EventRecorder(client: watcher, component: "kubelet", time: time, logger: logger, failures: failures)
    }

    /// Writes events until the task is cancelled.
    func run() async { await warnings.run() }

    /// Call when a pod has ended or is gone.
    func forget(_ uid: String) { reported.withLock { $0[uid] = nil } }

    /// - Parameter pods: Has the pods of the node.
    func examine(_ pod: CoreV1.Pod, on node: SimulatedNode, pods: Informer) async throws(APIError) -> Result {
        guard !pod.metadata.isBeingDeleted, !pod.status.hasEnded else { return Result() }
        let claims = try await ClaimStates(of: pod, node.client)
        let budget = Budget()
        var problems = try await budget.run { () async throws(APIError) -> [PodProblem] in
            let rejection = pod.status.startTime == nil ? try await admissionProblem(pod, node, pods) : nil
            let ofStart = try await startProblems(pod)
            return (rejection.map { [$0] } ?? []) + claims.problems + ofStart
        }
        if let limit = budget.exceeded {
            guard limit != .cancelled else { throw .noResponse("the check of the pod \(limit)") }
            problems = [PodProblem(exceeding: limit, pod)]
        }
        var isStrict = false
        var isStrictByFlag = false
        if problems.contains(where: { $0.effect != .eventOnly }) {
            var setting = Self.strictSetting(pod.metadata)
            let name = pod.metadata.namespace
            if setting == nil, case .found(let namespace) = try await read(CoreV1.Namespace.self, nil, name, reader) {
                setting = Self.strictSetting(namespace.metadata)
                problems += AnnotationChecks.problems(of: namespace)
            }
            isStrict = setting ?? shape.isStrict
            isStrictByFlag = isStrict && setting == nil
        }
        if !isStrict { problems.removeAll { $0.reason == PodProblem.uncheckedReason } }
        let told: [PodProblem] = isStrictByFlag ? problems.map(\.namingFlag) : problems
        report(told + AnnotationChecks.problems(of: pod), of: pod, pods)
        return Result(lacksVolumes: claims.lacksVolumes, problems: isStrict ? problems : [])
    }

    /// Returns the run time that the namespace or the flag gives to a pod that may end, and has none of its own.
    func defaultRunDuration(of pod: CoreV1.Pod, pods: Informer) async throws(APIError) -> Duration? {
        guard pod.spec.restartPolicy != "Always", !pod.status.hasEnded,
            SimulatedPod.duration("run-duration", of: pod.metadata) == nil
        else { return nil }
        guard case .found(let namespace) = try await read(CoreV1.Namespace.self, nil, pod.metadata.namespace, reader)
        else { return shape.runDuration }
        report(AnnotationChecks.problems(of: namespace), of: pod, pods)
        return SimulatedPod.duration("run-duration", of: namespace.metadata) ?? shape.runDuration
    }

    private static func strictSetting(_ metadata: MetaV1.ObjectMeta) -> Bool? {
        metadata.annotation(SimulatedPod.annotationPrefix + "strict").flatMap { Bool($0) }
    }

    private func admissionProblem(
        _ pod: CoreV1.Pod, _ host: SimulatedNode, _ pods: Informer
    ) async throws(APIError) -> PodProblem? {
        let checks = AdmissionChecks(pod: pod)
        let copied: String? = host.place.original?.system
        if let problem = checks.problem(onSystem: copied ?? shape.labels[AdmissionChecks.systemLabel] ?? "linux") {
            return problem
        }
        guard !pod.status.isScheduled else { return nil }
        let name = pod.spec.nodeName
        if checks.selectsNodes, case .found(let node) = try await read(CoreV1.Node.self, nil, name, host.client),
            let problem = checks.problem(on: node)
        {
            return problem
        }
        guard checks.hasHostPorts else { return nil }
        return checks.problem(beside: pods.views(CoreV1.Pod.self, .node, name).filter { $0.isAdmitted(before: pod) })
    }

    private func startProblems(_ pod: CoreV1.Pod) async throws(APIError) -> [PodProblem] {
        let namespace = pod.metadata.namespace
        var sources = PodSources()
        var unchecked: [PodProblem] = []
        while true {
            let problems = StartChecks(pod: pod).problems(&sources) + unchecked
            if sources.wanted.isEmpty || !Budget.spend() { return problems }
            for reference in sources.wanted {
                let content: PodSources.Content
                switch reference.kind {
                case .configMap:
                    content = try await read(CoreV1.ConfigMap.self, namespace, reference.name, reader)
                        .content { PodSources.Content($0) }
                case .secret:
                    content = try await read(CoreV1.Secret.self, namespace, reference.name, reader)
                        .content { PodSources.Content($0) }
                }
                guard Budget.spend(bytes: content.byteCount) else { return problems }
                sources.record(content, of: reference)
                if case .unknown = content { unchecked.append(PodProblem(unreadable: reference)) }
            }
        }
    }

    private enum Reading<Kind> {
        case found(Kind)
        case missing
        case forbidden

        func content(_ make: (Kind) -> PodSources.Content) -> PodSources.Content {
            switch self {
            case .found(let object): make(object)
            case .missing: .missing
            case .forbidden: .unknown
            }
        }
    }

    /// martlet-nodes may run as a user who cannot read Secrets. That is logged, and only strict pods wait.
    private func read<Kind: MessageView>(
        _ kind: Kind.Type, _ namespace: String?, _ name: String, _ client: any APIClient
    ) async throws(APIError) -> Reading<Kind> {
        // The API accepts some references whose names no object can have.
        guard !name.isEmpty, Syntax.pathSegment(name).isEmpty else { return .missing }
        do throws(APIError) {
            return .found(try await client.get(kind, namespace: namespace, name: name))
        } catch {
            if error.isNotFound { return .missing }
            guard error.reason == .forbidden else { throw error }
            failures.warn("cannot check a pod", error, logger)
            return .forbidden
        }
    }

    private func report(_ problems: [PodProblem], of pod: CoreV1.Pod, _ pods: Informer) {
        guard !problems.isEmpty else { return }
        let uid = pod.metadata.uid
        let new = reported.withLock { reported in problems.filter { reported[uid, default: []].insert($0).inserted } }
        let index = PodIndex(pod)
        for problem in new { warnings.record(problem.note(about: index)) }
        // The pod's deletion may have been noticed since it was read.
        if pods.view(CoreV1.Pod.self, ObjectKey(pod.metadata))?.metadata.uid != uid { forget(uid) }
    }
}

extension CoreV1.Pod {
    /// Whether this pod is active on its node, or comes first among pods that arrive there together.
    fileprivate func isAdmitted(before other: CoreV1.Pod) -> Bool {
        guard metadata.uid != other.metadata.uid, !status.hasEnded else { return false }
        if status.startTime != nil || status.isScheduled { return true }
        guard let own = ResourceVersion(metadata.resourceVersion),
            let others = ResourceVersion(other.metadata.resourceVersion)
        else { return false }
        return own < others
    }
}
