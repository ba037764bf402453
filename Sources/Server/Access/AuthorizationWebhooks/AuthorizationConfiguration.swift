public import Authorization
import CEL

/// The authorizers of a cluster, in the order in which they are asked.
public struct AuthorizationConfiguration: Sendable {
    public enum Kind: Sendable {
        case mode(Authorizer.Mode)
        /// With the policies of `--authorization-policy-file`.
        case policies
        case webhook(Webhook)
    }

    public struct Entry: Sendable {
        public var name: String
        public var kind: Kind

        public init(name: String, _ kind: Kind) { (self.name, self.kind) = (name, kind) }
    }

    /// A server that is asked with SubjectAccessReviews.
    public struct Webhook: Sendable {
        /// The path of a file that has the server's URL and the credentials.
        public var kubeconfig: String
        /// Of each attempt.
        public var timeout = Duration.seconds(30)
        /// How long answers are used again; zero for never.
        public var allowedLifetime = Duration.seconds(300)
        public var refusedLifetime = Duration.seconds(30)
        /// `v1` or `v1beta1` of authorization.k8s.io.
        public var version = "v1"
        /// Whether a request is refused if there is no answer. Otherwise, the next authorizer is asked.
        public var refusesWithoutAnswer = false
        /// The server is asked about requests that meet all.
        var conditions: [AuthorizationCondition] = []

        public init(kubeconfig: String) { self.kubeconfig = kubeconfig }
    }

    public var entries: [Entry]

    public init(_ entries: [Entry]) { self.entries = entries }

    /// The types of the authorizers that are in this process.
    public var types: Set<String> {
        Set(
            entries.compactMap { entry in
                switch entry.kind {
                case .mode(let mode): mode.rawValue
                case .policies: "ABAC"
                case .webhook: nil
                }
            })
    }

    public var allowsEverything: Bool {
        entries.contains { if case .mode(.alwaysAllow) = $0.kind { true } else { false } }
    }
}
