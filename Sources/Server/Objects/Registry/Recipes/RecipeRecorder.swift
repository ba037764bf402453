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

/// A create that takes the general path with given inputs, but stores, calls and counts nothing.
final class RecipeRecorder: Sendable {
    typealias Measurement = @Sendable (AdmissionMetrics) -> Void

    /// What each write that follows the recipe does in addition to filling it in.
    struct Steps: Sendable {
        /// How many random numbers it takes.
        var randomCount: Int = 0
        /// Whether the last of them is for its name.
        var generatesName: Bool = false
        /// Whether the audit log gets the decoded body.
        var recordsBody: Bool = false
        var annotations: [String: String] = [:]
        var measurements: [Measurement] = []
        /// The scopes of mutating webhooks and policies, which its labels must be outside of.
        var excluded: [RequestScope] = []
        var plugins: [any AdmissionPlugin] = []
    }

    struct Result: Sendable {
        let object: EncodedObject
        let steps: Steps
    }

    private struct State {
        var isRepeatable: Bool = true
        var steps: Steps = Steps()
        /// The labels in mutating admission.
        var labels: Value?
    }

    private let state: Mutex<State> = Mutex(State())

    /// Records that a similar write can have another result.
    func refuse() { state.withLock { $0.isRepeatable = false } }

    /// Records that the result depends on a stored object.
    func read(_ type: MessageType) { if !ConfigurationGeneration.covers(type) { refuse() } }

    func add(_ measurement: @escaping Measurement) { state.withLock { $0.steps.measurements.append(measurement) } }

    /// Returns nil if the write fails, has warnings, or cannot be repeated.
    static func run(_ original: Operation, at now: Timestamp, _ choices: ServerChoices, in registry: Registry) async
        -> Result?
    {
        let rehearsal: RecipeRecorder = RecipeRecorder()
        var operation: Operation = original
        operation.slot = nil
        operation.deferred = nil
        operation.audit = rehearsal
        operation.warnings = Warnings()
        let outcome: Outcome? = try? await rehearsal.registry(like: registry, at: now, choices).executeHere(
            .objects, operation)
        let state: State = rehearsal.state.withLock { $0 }
        guard case .object(let object, _)? = outcome, state.isRepeatable, operation.warnings.all.isEmpty
        else { return nil }
        return Result(object: object, steps: state.steps)
    }

    /// Returns a registry that rehearses with this time and these choices.
    private func registry(like registry: Registry, at now: Timestamp, _ choices: ServerChoices) -> Registry {
        let environment: Registry.Environment = Registry.Environment(
            now: { now }, makeUID: { choices.uid }, random: { self.next(of: choices.randoms) },
            isTimeZone: registry.environment.isTimeZone, sleep: { _ in throw CancellationError() })
        return registry.rehearsing(self, environment)
    }

    private func next(of randoms: [UInt64]) -> UInt64 {
        state.withLock { state in
            guard state.steps.randomCount < randoms.count else {
                state.isRepeatable = false
                return 0
            }
            state.steps.randomCount += 1
            return randoms[state.steps.randomCount - 1]
        }
    }

    /// Returns the plugins to run now. Policies and webhooks must not select the object.
    func mutatingPlugins(for request: AdmissionRequest) -> [any MutatingPlugin] {
        let scopes: [RequestScope] = request.plan.mutating
            .flatMap { ($0 as? any DynamicPlugin)?.scopes(in: request.plan.matched) ?? [] }
            .filter { $0.mayInclude(namespaceOf: request.operation, request.registry) }
        if scopes.contains(where: \.includesAllObjects) { refuse() }
        state.withLock { state in
            state.steps.excluded = scopes
            state.labels = request.object.metadata.tree["labels"]
        }
        let builtIn = request.plan.mutating.filter { !($0 is any DynamicPlugin) }
        guard builtIn.allSatisfy({ $0 is any ReusablePlugin }) else {
            refuse()
            return []
        }
        return builtIn
    }

    /// Returns the plugins to run now, and keeps the others for each write.
    func validatingPlugins(for request: AdmissionRequest) -> [any AdmissionPlugin] {
        let later = request.plan.validating.filter { !($0 is any ReusablePlugin) && $0.mayAct(onWritesLike: request) }
        state.withLock { $0.steps.plugins = later }
        return request.plan.validating.filter { $0 is any ReusablePlugin }
    }

    var hasPerWritePlugins: Bool { state.withLock { !$0.steps.plugins.isEmpty } }

    /// Checks an object that is about to be stored.
    func check(_ new: Message) {
        // A write's result stands in for what the selectors would have seen.
        let hasOtherLabels: Bool = state.withLock {
            !$0.steps.excluded.isEmpty && $0.labels != new.metadata.tree["labels"]
        }
        if hasOtherLabels || RecipeKind.isIrregular(new) { refuse() }
    }
}

extension RecipeRecorder: OperationAudit {
    /// The log converts the patches of a recipe itself.
    func record(convertedPatch json: [UInt8]) {}

    var hasRequestObject: Bool { false }

    func annotate(_ key: String, _ value: String) {
        state.withLock { $0.steps.annotations[key] = $0.steps.annotations[key] ?? value }
    }

    func record(request object: Message) {
        state.withLock { state in
            state.steps.recordsBody = true
            state.steps.generatesName = object.needsName
        }
    }
}

extension AdmissionRequest {
    /// Counts something in the metrics of admission, or has the recipe count it for each write.
    func measure(_ measurement: @escaping RecipeRecorder.Measurement) {
        if let rehearsal = registry.rehearsal {
            rehearsal.add(measurement)
        } else {
            measurement(registry.admission.metrics)
        }
    }
}
