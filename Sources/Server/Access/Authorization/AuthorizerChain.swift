import Monitoring
import Synchronization

/// An authorizer outside of this process.
public protocol ExternalAuthorizer: Sendable {
    /// Returns the verdict if it is known already; nil if somebody has to be asked.
    func knownVerdict(on asked: Attributes) -> Verdict?
    func verdict(on asked: Attributes) async -> Verdict
    /// Holds up the calling thread until there is a verdict.
    func waitForVerdict(on asked: Attributes) -> Verdict
}

/// The authorizers in the order in which they are asked.
public final class AuthorizerChain: Sendable {
    public enum Entry: Sendable {
        case mode(Authorizer.Mode)
        case policies(AttributePolicies)
        case external(any ExternalAuthorizer)
    }

    /// An authorizer with its name, which is that of metrics.
    struct Step: Sendable {
        let entry: Entry
        let decisions: Decisions

        var external: (any ExternalAuthorizer)? { if case .external(let external) = entry { external } else { nil } }
    }

    /// How often an authorizer has decided.
    final class Decisions: Sendable {
        let type: String
        let name: String
        let allowed = Counter()
        let denied = Counter()

        init(type: String, name: String) { (self.type, self.name) = (type, name) }

        var samples: [MetricFamily.Sample] {
            [("allowed", allowed.current), ("denied", denied.current)].filter { $0.1 > 0 }.map { decision, count in
                MetricFamily.Sample(
                    [(name: "decision", value: decision), (name: "name", value: name), (name: "type", value: type)],
                    .integer(count))
            }
        }
    }

    private struct State {
        var steps: [Step] = []
        /// Of all steps so far.
        var decisions: [Decisions] = []

        mutating func use(_ entries: [(name: String, entry: Entry)]) {
            steps = entries.map { name, entry in
                let known = decisions.first { $0.name == name && $0.type == entry.type }
                let own = known ?? Decisions(type: entry.type, name: name)
                if known == nil { decisions.append(own) }
                return Step(entry: entry, decisions: own)
            }
        }
    }

    /// Whether ``use(_:)`` may be called.
    let canChange: Bool
    private let state: Mutex<State>

    public convenience init(_ entries: [Entry]) {
        self.init(entries.map { ($0.type.lowercased(), $0) }, canChange: false)
    }

    public init(_ entries: [(name: String, entry: Entry)], canChange: Bool) {
        var state = State()
        state.use(entries)
        self.state = Mutex(state)
        self.canChange = canChange
    }

    /// Replaces the authorizers.
    public func use(_ entries: [(name: String, entry: Entry)]) {
        precondition(canChange, "a chain that is fixed")
        state.withLock { $0.use(entries) }
    }

    var steps: [Step] { state.withLock { $0.steps } }

    var families: [MetricFamily] {
        let samples = state.withLock { $0.decisions }.flatMap(\.samples)
        return [
            MetricFamily(
                "apiserver_authorization_decisions_total", .counter,
                "[ALPHA] Requests that each authorizer allowed or denied.", samples)
        ]
    }
}

extension AuthorizerChain.Entry {
    /// The type in an AuthorizationConfiguration.
    public var type: String {
        switch self {
        case .mode(let mode): mode.rawValue
        case .policies: "ABAC"
        case .external: "Webhook"
        }
    }
}
