import APIErrors
import Kubernetes
import StoreCore
import Synchronization
import Wire

/// What the server chooses for a new object.
struct ServerChoices: Sendable {
    var uid: String = ""
    /// The random bits of generated names, in the order of their use.
    var randoms: [UInt64] = []

    func add(to variables: inout Variables) {
        if !uid.isEmpty { variables.append(uid, .uid) }
        for random in randoms { variables.append(GeneratedName.suffix(random), .suffix) }
    }
}

/// A write that takes the general path with given inputs, but stores, calls and counts nothing.
final class Rehearsal: Sendable {
    typealias Measurement = @Sendable (AdmissionMetrics) -> Void

    struct Result: Sendable {
        let object: EncodedObject
        let status: Int
        /// How many of the random numbers were used.
        let randomCount: Int
        /// What admission would have counted.
        let measurements: [Measurement]
    }

    private struct State {
        var isRepeatable: Bool = true
        var randomCount: Int = 0
        var measurements: [Measurement] = []
    }

    /// Stands for the stored object.
    let current: EncodedObject?
    private let state: Mutex<State> = Mutex(State())

    init(current: EncodedObject?) { self.current = current }

    /// Records that a similar write can have another result.
    func refuse() { state.withLock { $0.isRepeatable = false } }

    /// Records that the result depends on a stored object.
    func read(_ type: MessageType) { if !ConfigurationGeneration.covers(type) { refuse() } }

    func add(_ measurement: @escaping Measurement) { state.withLock { $0.measurements.append(measurement) } }

    /// Returns nil if the write fails, has warnings, or cannot be repeated.
    static func run(
        _ original: Operation, over current: EncodedObject?, at now: Timestamp, _ choices: ServerChoices,
        in registry: Registry
    ) async -> Result? {
        let rehearsal: Rehearsal = Rehearsal(current: current)
        var operation: Operation = original
        operation.slot = nil
        operation.warnings = Warnings()
        let outcome: Outcome? = try? await rehearsal.registry(like: registry, at: now, choices).executeHere(
            .objects, operation)
        let state: State = rehearsal.state.withLock { $0 }
        guard case .object(let object, let status)? = outcome, state.isRepeatable, operation.warnings.all.isEmpty
        else { return nil }
        return Result(object: object, status: status, randomCount: state.randomCount, measurements: state.measurements)
    }

    /// Returns a registry that rehearses with this time and these choices.
    func registry(like registry: Registry, at now: Timestamp, _ choices: ServerChoices) -> Registry {
        let environment: Registry.Environment = Registry.Environment(
            now: { now }, makeUID: { choices.uid }, random: { self.next(of: choices.randoms) },
            isTimeZone: registry.environment.isTimeZone, sleep: { _ in throw CancellationError() })
        return registry.rehearsing(self, environment)
    }

    private func next(of randoms: [UInt64]) -> UInt64 {
        state.withLock { state in
            guard state.randomCount < randoms.count else {
                state.isRepeatable = false
                return 0
            }
            state.randomCount += 1
            return randoms[state.randomCount - 1]
        }
    }

    /// Checks the objects of a write that is about to be stored.
    func check(_ new: Message, replacing old: Message?, _ operation: Operation, _ registry: Registry) {
        let hasQuota: Bool = !registry.quotas.current(in: operation.namespace ?? "").isEmpty
        if hasQuota && QuotaUsage.counts(new.type) || RecipeKind.isIrregular(new)
            || old.map(RecipeKind.isIrregular) == true
        {
            refuse()
        }
    }
}

extension AdmissionRequest {
    /// Counts something in the metrics of admission, or has the recipe count it for each write.
    func measure(_ measurement: @escaping Rehearsal.Measurement) {
        if let rehearsal = registry.rehearsal {
            rehearsal.add(measurement)
        } else {
            measurement(registry.admission.metrics)
        }
    }
}
