import Transport

/// What a client presents to a server at one time.
public struct ClientCredential: Equatable, Sendable {
    /// The value of the Authorization header.
    public var authorization: String?
    /// If not empty, these replace the certificate and the key that the kubeconfig was loaded with.
    var certificatePEM: [UInt8] = []
    var keyPEM: [UInt8] = []

    public init(token: String? = nil) { authorization = token.map { "Bearer \($0)" } }

    func certifying(_ configuration: HTTPClientConfiguration) -> HTTPClientConfiguration {
        guard !certificatePEM.isEmpty else { return configuration }
        var configuration: HTTPClientConfiguration = configuration
        configuration.tls?.certificateChainPEM = certificatePEM
        configuration.tls?.privateKeyPEM = keyPEM
        return configuration
    }
}

/// Keeps a credential, and renews it when it is too old or a server has rejected it.
public actor Credentials {
    /// A credential, and the time after which it is renewed; nil for one that lasts until it is rejected.
    public typealias Issued = (credential: ClientCredential, lifetime: Duration?)
    public typealias Issue = @Sendable () async throws(KubeconfigError) -> Issued

    /// A server that rejects every credential must not cause a renewal for each request.
    static let renewalPause: Duration = .seconds(1)

    private let issue: Issue
    private let uptime: @Sendable () -> Duration
    private var known: (credential: ClientCredential, renewAt: Duration?)?
    private var renewal: Task<Result<ClientCredential, KubeconfigError>, Never>?
    private var nextRenewalAfterRejection: Duration = .zero

    /// - Parameter issue: Called for the first request, and never concurrently.
    public init(_ issue: @escaping Issue) {
        let start = ContinuousClock.now
        self.init(uptime: { start.duration(to: .now) }, issue)
    }

    init(uptime: @escaping @Sendable () -> Duration, _ issue: @escaping Issue) {
        self.uptime = uptime
        self.issue = issue
    }

    /// - Parameter rejected: A credential that has got 401.
    public func current(replacing rejected: ClientCredential? = nil) async throws(KubeconfigError) -> ClientCredential {
        if let renewal { return try await renewal.value.get() }
        if let known {
            let isRejected: Bool = known.credential == rejected && uptime() >= nextRenewalAfterRejection
            guard isRejected || known.renewAt.map({ uptime() >= $0 }) == true else { return known.credential }
            if isRejected { nextRenewalAfterRejection = uptime() + Self.renewalPause }
        }
        let task = Task { await renew() }
        renewal = task
        return try await task.value.get()
    }

    private func renew() async -> Result<ClientCredential, KubeconfigError> {
        defer { renewal = nil }
        do throws(KubeconfigError) {
            let issued: Issued = try await issue()
            known = (issued.credential, issued.lifetime.map { uptime() + $0 })
            return .success(issued.credential)
        } catch { return .failure(error) }
    }
}
