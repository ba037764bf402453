public import APIClient
public import APIErrors
public import Kubernetes
public import Logging
import SchedulerEngine
public import StrategyHost
import Synchronization
import Wire

/// Answers questions about placements at any member of the cluster, although only the leader schedules.
///
/// Follows the objects that the scheduler reads from the first question on, until none has come for ``idleMax``. So the
/// first answer takes as long as listing them.
public final class PlacementAdvisor: Sendable {
    /// How long it follows the cluster after the last question.
    static let idleMax = Duration.seconds(300)
    /// Longest time until a question is answered.
    static let answerMax = Duration.seconds(30)
    /// Largest number of questions that wait.
    static let questionsMax = 256
    /// Strategies that do not return block a thread forever. After this number, none is called any more.
    static let hungThreadsMax = 4

    private struct Question: Sendable {
        var deadline: Duration
        /// Sends the answer. Returns false if the engine has not received the object yet.
        var answer: @Sendable (AdvisorEngine) -> Bool
        /// Refuses the question; nil if the advisor stops.
        var refuse: @Sendable (APIError?) -> Void
    }

    private struct State {
        var questions: [Question] = []
        var lastQuestionAt = Duration.zero
        var hungThreads = 0
        var hasStopped = false
        /// Set while the advisor runs.
        var client: (any APIClient)?
    }

    private let time: any TimeSource
    private let plugins: PluginLoader
    private let schedulerNames: Set<String>
    private let simulations: SimulationQueue
    private let logger: Logger
    private let state = Mutex(State())
    private let notifications: AsyncStream<Void>
    private let notifier: AsyncStream<Void>.Continuation

    /// - Parameters:
    ///   - pluginDirectory: Directory of the strategies' libraries.
    ///   - worker: Runs the strategies that did not come with Martlet; nil to run them in this process.
    ///   - configuration: The scheduler's.
    public init(
        time: any TimeSource, pluginDirectory: String, worker: WorkerProgram? = nil,
        configuration: SchedulerConfiguration = SchedulerConfiguration(), logger: Logger
    ) {
        schedulerNames = Set(configuration.profiles.keys)
        (self.time, self.logger) = (time, logger)
        plugins = .martlet(directory: pluginDirectory, worker: worker)
        simulations = SimulationQueue(SimulatedStrategies(plugins: plugins, time: time))
        (notifications, notifier) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    }

    // MARK: Questions

    /// Returns where a pod may run and why.
    public func explain(_ pod: CoreV1.Pod) async throws(APIError) -> MartletSchedulingV1.PodPlacement {
        let (name, uid) = (PodName(pod.metadata.namespace, pod.metadata.name), pod.metadata.uid)
        let status: Message = try await explanation(of: name, uid: uid)
        return MartletSchedulingV1.PodPlacement {
            ($0.metadata.name, $0.metadata.namespace) = (name.name, name.namespace)
            $0.status = MartletSchedulingV1.PodPlacementStatus(unchecked: status)
            let scheduler = pod.spec.schedulerName
            guard pod.spec.nodeName.isEmpty, !scheduler.isEmpty, !schedulerNames.contains(scheduler) else { return }
            $0.status.message =
                "the pod waits for the scheduler \"\(scheduler)\", which is not a profile of this scheduler; "
                + "start that scheduler, or correct spec.schedulerName"
        }
    }

    private func explanation(of name: PodName, uid: String) async throws(APIError) -> Message {
        // The inner nil means that the usage has to be read first.
        let known: Message? = try await ask { advisor -> Message?? in
            advisor.needsUsage(for: name) ? .some(nil) : advisor.explain(name, uid: uid).map { $0.tree }
        }
        if let known { return known }
        let reading: UsageReading? = await readUsage()
        return try await ask { advisor in
            if let reading { advisor.add(reading) }
            return advisor.explain(name, uid: uid)?.tree
        }
    }

    /// Returns nil while the advisor does not run.
    private func readUsage() async -> UsageReading? {
        guard let client = state.withLock({ $0.client }) else { return nil }
        return await UsageReading(from: client, time: time)
    }

    /// Returns the simulation with its status.
    ///
    /// - Parameter pods: A checked pod for each element of spec.pods.
    public func simulate(
        _ simulation: MartletSchedulingV1.SchedulingSimulation, pods: [CoreV1.Pod]
    ) async throws(APIError) -> MartletSchedulingV1.SchedulingSimulation {
        let request = try SimulationRequest(simulation.spec, templates: pods)
        let status = try await simulations.run(request) { () async throws(APIError) in
            var snapshot: ClusterSnapshot = try await ask { $0.snapshot }
            snapshot.contents.nowSeconds = time.now.seconds
            return snapshot
        } usage: {
            await readUsage()
        }
        var answer = simulation
        answer.status = MartletSchedulingV1.SchedulingSimulationStatus(unchecked: status)
        return answer
    }

    /// - Parameter question: Returns nil if the engine has not received the object yet.
    private func ask<Answer: Sendable>(
        _ question: @escaping @Sendable (AdvisorEngine) -> Answer?
    ) async throws(APIError) -> Answer {
        let now = time.uptime
        let answer = await withCheckedContinuation { continuation in
            let reply = Reply<Result<Answer, APIError>>(continuation)
            let failure: APIError? = state.withLock { state in
                state.lastQuestionAt = now
                if state.hasStopped { return Self.hasStopped }
                guard state.questions.count < Self.questionsMax else { return .tooManyRequests() }
                state.questions.append(
                    Question(deadline: now + Self.answerMax) { engine in
                        guard let answer = question(engine) else { return false }
                        reply.send(.success(answer))
                        return true
                    } refuse: { error in
                        reply.send(error.map { .failure($0) })
                    })
                return nil
            }
            if let failure { reply.send(.failure(failure)) } else { notifier.yield() }
        }
        guard let answer else { throw Self.hasStopped }
        return try answer.get()
    }

    private static let hasStopped = APIError.serviceUnavailable("the scheduler's advisor has stopped")

    // MARK: Answers

    /// Answers questions until the task is cancelled.
    ///
    /// - Parameter client: Has the scheduler's identity.
    public func run(_ client: any APIClient) async {
        state.withLock { $0.client = client }
        defer { state.withLock { $0.client = nil } }
        for await _ in notifications {
            while !Task.isCancelled, state.withLock({ !$0.questions.isEmpty }) { await follow(client) }
        }
        state.withLock { $0.hasStopped = true }
        for question in takeQuestions() { question.refuse(nil) }
    }

    /// Follows the cluster until no question has come for a while, or a strategy does not return.
    private func follow(_ client: any APIClient) async {
        let (feeds, calls) = (ClusterFeeds(readsTemplates: true, owners: OwnerFeeds()), StrategyCalls())
        let mayLoad = state.withLock { $0.hungThreads < Self.hungThreadsMax }
        let thread = WatchedThread { [time, plugins] in
            AdvisorEngine(time: time, plugins: plugins, calls: calls, mayLoad: mayLoad)
        }
        defer { thread.end() }
        await withDiscardingTaskGroup { group in
            group.addTask { [self] in await feeds.run(client, time, logger) { [notifier] in notifier.yield() } }
            // Questions end and the engine retires even if nothing changes.
            group.addTask { [time, notifier] in
                while !Task.isCancelled {
                    do { try await time.sleep(for: .seconds(1)) } catch { return }
                    notifier.yield()
                }
            }
            defer { group.cancelAll() }
            for await _ in notifications {
                if Task.isCancelled { return }
                let isComplete = feeds.isComplete
                let questions = isComplete ? takeQuestions() : []
                let left = await thread.perform { engine in
                    engine.applyUpdates(from: feeds)
                    return questions.filter { !$0.answer(engine) }
                } unless: { [time] in
                    await HangDetector.detects(calls, time)
                }
                guard let left else { return abandon(questions) }
                if isIdle(afterReturning: left) { return }
            }
        }
    }

    private func takeQuestions() -> [Question] {
        state.withLock { state in
            defer { state.questions = [] }
            return state.questions
        }
    }

    /// Keeps the questions that cannot be answered yet, unless they have waited too long.
    ///
    /// - Returns: Whether no question has come for a while.
    private func isIdle(afterReturning left: [Question]) -> Bool {
        let now = time.uptime
        for question in left where question.deadline <= now {
            question.refuse(.timeout("the scheduler does not know the pod yet"))
        }
        return state.withLock { state in
            state.questions += left.filter { $0.deadline > now }
            // Lists that take long are no reason to give up.
            return state.questions.isEmpty && now - state.lastQuestionAt > Self.idleMax
        }
    }

    /// Refuses the questions that a strategy prevents from being answered.
    private func abandon(_ questions: [Question]) {
        state.withLock { $0.hungThreads += 1 }
        logger.error("a strategy does not answer a question about placements")
        for question in questions {
            question.refuse(.serviceUnavailable("a scheduling strategy does not answer"))
        }
    }
}
