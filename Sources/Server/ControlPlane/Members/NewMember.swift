import CommandSupport
import Joining
import Logging
import Peers
import PKI
import Posix
import Store
import Transport

/// Starts a member that has no CA: fetches the CA and the keys from another member, unless this member must
/// create them.
struct NewMember {
    let plan: ClusterPlan
    /// Directory of keys and certificates.
    let directory: String
    /// Whether this initial member had its keys when the process started. They may then be those of an existing cluster,
    /// whose data only an absent member has.
    let foundsWithAll: Bool

    /// Time limit for the other member to start and to admit this one.
    private static let patience = Duration.seconds(600)
    /// Time limit for another initial member to report that the cluster has started.
    private static let founderTimeout = Duration.seconds(3)
    private static let progressInterval = Duration.seconds(10)

    /// The details from the store of the member that admitted this one. Kept in a file until the store has
    /// applied them, because a token works only once.
    private var detailsPath: String { directory + "/joined" }

    init(plan: ClusterPlan, directory: String) {
        self.plan = plan
        self.directory = directory
        foundsWithAll = !plan.otherFounders.isEmpty && ClusterIdentity.exists(in: directory)
    }

    /// Fetches nothing if this member has been admitted before, or if it must create the CA.
    func fetchSecrets(_ settings: Settings) async throws {
        let hasKeys = ClusterIdentity.exists(in: directory)
        guard case .join = plan.start else {
            if !hasKeys { try await requestSecrets() }
            return
        }
        let log = settings.dataDirectory + "/log"
        // Keys that the operator has copied here do not make it a member.
        let isAdmitted = [detailsPath, log + "/member", log + "/member.copy"].contains { Files.exists($0) }
        if hasKeys, isAdmitted || plan.token == nil { return }
        // The request uses up the token and changes the cluster, so local failures come first.
        try Files.makeDirectory(directory)
        try Store.prepare(directory: log)
        try await reserving("--listen", host: settings.host, port: settings.port) {
            try await reserving("--peer-listen", host: plan.listenHost, port: plan.listenPort) {
                try await requestSecrets()
            }
        }
    }

    private func reserving(_ flag: String, host: String, port: Int, _ body: () async throws -> Void) async throws {
        let reservation: PortReservation
        do throws(ListenError) { reservation = try await PortReservation(host: host, port: port) } catch {
            throw SettingError(flag, address: "\(host):\(port)", error)
        }
        do { try await body() } catch {
            try await reservation.release()
            throw error
        }
        try await reservation.release()
    }

    private func requestSecrets() async throws {
        let founder = await reachableFounder()
        guard let joinAddress = founder?.address ?? plan.joinAddress else { return }
        guard let token = plan.token else {
            throw SettingError(
                "--join-token",
                "(or MARTLET_JOIN_TOKEN) is needed to fetch the cluster's CA and "
                    + "keys from \(joinAddress)")
        }
        let grant =
            if let grant = founder?.grant { grant } else { try await requestGrant(joinAddress, token) }
        try Files.makeDirectory(directory)
        try Files.write(grant.details, to: detailsPath)
        do { try ClusterIdentity.write(grant.secrets, to: directory) } catch {
            try removeDetails()
            guard error is PKIError else { throw error }
            throw JoinError(joinAddress: joinAddress, reason: "it gave what is no CA or key (\(error))")
        }
        Logger(label: "join").notice("\(joinAddress) let this member in as \(plan.name)")
    }

    /// Returns an initial member that already has its CA and keys. At the cluster's first start there is none.
    /// Later, this member has lost its disk, and any other member can help, even if this member created the CA.
    ///
    /// - Returns: The address and the grant. The grant is nil if the member refused: it then has a CA too, and
    ///   gives the reason when asked again.
    private func reachableFounder() async -> (address: PeerAddress, grant: JoinGrant?)? {
        guard let token = plan.token else { return nil }
        let request = JoinRequest(name: plan.name, address: plan.advertised)
        return await withTaskGroup(of: (address: PeerAddress, grant: JoinGrant?)?.self) { group in
            for address in plan.otherFounders {
                group.addTask {
                    do throws(JoinClient.Failure) {
                        return (
                            address,
                            try await JoinClient.join(
                                at: address, token: token, request: request, timeout: Self.founderTimeout)
                        )
                    } catch .failed {
                        return (address, nil)
                    } catch {
                        return nil
                    }
                }
            }
            var refusing: PeerAddress?
            for await case let answer? in group {
                if answer.grant != nil { return answer }
                refusing = answer.address
            }
            return refusing.map { ($0, nil) }
        }
    }

    /// The details from the store of the admitting member; nil if this member fetched nothing.
    func details() throws(FileError) -> [UInt8]? {
        Files.exists(detailsPath) ? try Files.read(detailsPath) : nil
    }

    /// Removes the details after the store has applied them.
    func removeDetails() throws(FileError) {
        if Files.exists(detailsPath) { try Files.remove(detailsPath) }
    }

    private func requestGrant(_ joinAddress: PeerAddress, _ token: String) async throws -> JoinGrant {
        let progress = Progress(interval: Self.progressInterval) { Logger(label: "join").notice("\($0)") }
        do throws(JoinClient.Failure) {
            return try await JoinClient.joinWithRetries(
                at: joinAddress, token: token,
                request: JoinRequest(name: plan.name, address: plan.advertised),
                patience: Self.patience
            ) { reason in
                progress.report("waiting for \(joinAddress) to let this member in: \(reason)")
            }
        } catch {
            switch error {
            case .failed(.refused(.unknownToken)), .failed(.refused(.expiredToken)),
                .failed(.unprovenMember):
                let remedy =
                    plan.otherFounders.isEmpty ? ". Create a new one: martlet store member add \(plan.name)" : ""
                throw SettingError("--join-token", "does not open \(joinAddress): \(error)\(remedy)")
            default: throw JoinError(joinAddress: joinAddress, reason: "\(error)")
            }
        }
    }
}

/// Why a member could not join the cluster.
struct JoinError: Error, CustomStringConvertible {
    let joinAddress: PeerAddress
    let reason: String

    var description: String { "\(joinAddress) did not let this member in: \(reason)" }
}
