import Wire

/// Everything that the checks know about a cluster.
struct ClusterObservation: Sendable {
    /// Seconds since 1970.
    var now: Int64
    var members: [MemberObservation] = []
    var kubeconfigCertificates: [CertificateDates] = []
    /// The configuration of each admission webhook, as `RESOURCE/NAME`, by the webhook's type and name. Lacks the types
    /// that could not be listed.
    var webhookConfigurations: [String: [String: String]] = [:]
    var nodes: NodeSurvey = NodeSurvey()
    /// Empty if they may not be listed. They only explain a finding.
    var schedulingPolicies: [Value] = []
    /// Nil if the server cannot be reached, denies access or is not Martlet, which other findings say.
    var leftovers: Leftovers?

    /// The objects whose namespace does not exist.
    enum Leftovers: Sendable {
        case counted(Int64, firstNames: [String])
        case failed
    }

    /// The members whose metrics were read.
    var measured: [(name: String, metrics: MetricsPage)] {
        members.compactMap { member in member.metrics.map { (member.name, $0) } }
    }
}

/// What one API server has responded, and what the others say about it.
struct MemberObservation: Sendable {
    enum Failure: Error, Equatable {
        case unreachable(String)
        case untrusted(String)
        case unauthenticated
        case forbidden(path: String)
        case notFound(path: String)
        case unexpected(String)
    }

    var listed: StoreStatus.Member = StoreStatus.Member()
    /// The failed checks of /readyz with their reasons; nil if it was not read.
    var failedChecks: [String: String]?
    var metrics: MetricsPage?
    var status: StoreStatus?
    var failures: [Failure] = []

    var name: String { listed.name.isEmpty ? listed.url ?? listed.id : listed.name }

    /// Why no request has reached the member; nil if one has.
    var silence: String? {
        guard failedChecks == nil, metrics == nil, status == nil else { return nil }
        return switch failures.first {
        case .unreachable(let reason), .untrusted(let reason): reason
        default: nil
        }
    }

    /// Why the member cannot confirm reads; nil if it can, or if that is not known.
    var isolation: String? { failedChecks?["etcd"] ?? (status?.lacksLeader == true ? "no leader is known" : nil) }

    var confirmsReads: Bool { failedChecks != nil && isolation == nil }
    var isOnEtcd: Bool { metrics?.isPositive("martlet_store_on_etcd") ?? false }

    var build: String? {
        guard let metrics else { return listed.build }
        return metrics.all("martlet_build_info").first.map { Phrase.build($0["version"], commit: $0["commit"]) }
    }
}

/// The validity of a certificate, in seconds since 1970.
struct CertificateDates: Sendable {
    /// For a sentence: "the kubeconfig's CA".
    let title: String
    let isCA: Bool
    let notBefore: Int64
    let notAfter: Int64
}
