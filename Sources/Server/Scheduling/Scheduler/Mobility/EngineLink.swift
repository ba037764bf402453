import Kubernetes
import SchedulerEngine
import Synchronization
import Wire

/// Lets the rebalancer use the engine of a scheduling session between two decisions, and tells it about changes.
package final class EngineLink: Sendable {
    typealias Errand = @Sendable (inout SchedulerEngine) -> Void

    /// What a snapshot needs besides the engine.
    struct Surroundings: Sendable {
        var namespaces: [String: Labels] = [:]
        var services: [PodName: Labels] = [:]
        var volumes = VolumeBindings()
    }

    private struct State {
        var policy: MartletSchedulingV1.SchedulingPolicy?
        var surroundings = Surroundings()
        var markedNodes = MarkedNodes()
        var changes: UInt64 = 0
        var isListed = false
        var errand: (@Sendable (inout SchedulerEngine, Surroundings) -> Void)?
        /// Ends the wait for the last errand.
        var abort: (@Sendable () -> Void)?
        var notifySession: (@Sendable () -> Void)?
    }

    private let state = Mutex(State())
    /// Has an element when there is something new, and none before all objects are listed.
    package let wakeUps: AsyncStream<Void>
    private let waker: AsyncStream<Void>.Continuation

    init() { (wakeUps, waker) = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1)) }

    // MARK: For the session

    /// - Parameter notify: Makes the session call ``exchange(_:isListed:volumes:)``.
    func connect(_ notify: @escaping @Sendable () -> Void) { state.withLock { $0.notifySession = notify } }

    /// Reads the engine's next input, and adds the rebalancer's errand to it.
    func exchange(_ input: inout EngineDriver.Input, isListed: Bool, volumes: VolumeBindings) {
        let isNews: Bool = state.withLock { state in
            for update in input.namespaces { state.surroundings.namespaces[update.name] = update.description }
            for update in input.services { state.surroundings.services[update.name] = update.description }
            if let policy = input.policy { state.policy = policy.description }
            let marked: MarkedNodes = state.markedNodes
            for update in input.nodes { state.markedNodes.update(update.name, update.description) }
            let isUrgent: Bool = input.policy != nil || state.markedNodes != marked
            let isChanged: Bool =
                !input.pods.isEmpty || !input.nodes.isEmpty || !input.budgets.isEmpty || !input.devices.claims.isEmpty
                || !input.devices.slices.isEmpty
            if isChanged { state.changes += 1 }
            if let errand = state.errand.take() {
                var surroundings: Surroundings = state.surroundings
                surroundings.volumes = volumes
                input.errand = { [surroundings] in errand(&$0, surroundings) }
            }
            defer { state.isListed = isListed }
            return isListed && (!state.isListed || isUrgent)
        }
        if isNews { wake() }
    }

    // MARK: For the rebalancer

    package var policy: MartletSchedulingV1.SchedulingPolicy? { state.withLock { $0.policy } }

    /// Increases with each change of the objects that a plan depends on.
    var changes: UInt64 { state.withLock { $0.changes } }

    package var markedNodes: MarkedNodes { state.withLock { $0.markedNodes } }

    package func wake() { waker.yield() }

    /// Runs `body` on the engine's thread. Allows one call at a time.
    ///
    /// - Returns: nil if the task is cancelled.
    func ask<Answer: Sendable>(
        _ body: @escaping @Sendable (inout SchedulerEngine, Surroundings) -> Answer
    ) async -> Answer? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let reply = Reply<Answer>(continuation)
                let notify = state.withLock { state in
                    state.errand = { reply.send(body(&$0, $1)) }
                    state.abort = { reply.send(nil) }
                    return state.notifySession
                }
                if Task.isCancelled { reply.send(nil) } else { notify?() }
            }
        } onCancel: {
            state.withLock { $0.abort }?()
        }
    }
}
