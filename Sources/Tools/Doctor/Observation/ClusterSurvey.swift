import KubeClient
import PKI
import Transport
import Wire

/// Reads the server of a kubeconfig, and then all members that this server names.
package struct ClusterSurvey: Sendable {
    private let kubeconfig: Kubeconfig
    private let configuration: HTTPClientConfiguration

    package init(_ kubeconfig: Kubeconfig) async throws(KubeconfigError) {
        self.kubeconfig = kubeconfig
        configuration = try await kubeconfig.currentConfiguration()
    }

    /// Throws only if the kubeconfig is unusable. Failures of the cluster are findings.
    ///
    /// - Parameter now: Seconds since 1970.
    package func report(now: Int64) async throws(KubeconfigError) -> DoctorReport {
        var cluster = ClusterObservation(now: now)
        let client: MemberClient
        do {
            cluster.kubeconfigCertificates = try certificates()
            client = try MemberClient(configuration, pathPrefix: kubeconfig.pathPrefix)
        } catch { throw KubeconfigError("--kubeconfig: \(error)") }
        var entry = await client.observe()
        let listed = entry.status?.members ?? []
        entry.listed = listed.first { $0.id == entry.status?.me } ?? StoreStatus.Member()
        entry.listed.url = entry.listed.url ?? "\(kubeconfig.tls == nil ? "http" : "https")://\(kubeconfig.authority)"
        let others = listed.filter { $0.id != entry.status?.me }
        let visited = await withTaskGroup(of: MemberObservation.self) { group in
            for member in others { group.addTask { await visit(member) } }
            return await group.reduce(into: []) { $0.append($1) }
        }
        cluster.members = ([entry] + visited).sorted { ($0.name, $0.listed.id) < ($1.name, $1.listed.id) }
        cluster.adoptLeadersView()
        if cluster.measured.contains(where: { $0.metrics[ClusterObservation.webhookFailures] != nil }) {
            cluster.webhookConfigurations = await webhookConfigurations(client)
        }
        if entry.metrics != nil {
            cluster.nodes = await NodeSurvey(client)
            cluster.schedulingPolicies = await client.list("/apis/scheduling.martlet.dev/v1/schedulingpolicies") ?? []
        }
        if entry.status != nil || entry.metrics != nil { cluster.leftovers = await client.leftovers() }
        await client.http.shutdown()
        return DoctorReport(cluster)
    }

    private func visit(_ member: StoreStatus.Member) async -> MemberObservation {
        var observation = MemberObservation()
        do throws(MemberObservation.Failure) { observation = try await observe(member) } catch {
            observation.failures = [error]
        }
        observation.listed = member
        return observation
    }

    /// The address comes from the cluster, so credentials go only to a server that proves to be its API server. A
    /// certificate for the address is not enough, because kubelets have such certificates too.
    private func observe(_ member: StoreStatus.Member) async throws(MemberObservation.Failure) -> MemberObservation {
        guard let text = member.url else { throw .unreachable("its API address is not known") }
        guard let tls = configuration.tls, tls.verifiesServer else {
            throw .unreachable("the kubeconfig does not verify servers")
        }
        var observation = MemberObservation()
        for name in ["kubernetes.default.svc", tls.serverName ?? configuration.host] {
            let client: MemberClient
            do { client = try self.client(of: try ServerURL(text), named: name) } catch {
                throw .unreachable("\(error)")
            }
            observation = await client.observe()
            await client.http.shutdown()
            guard case .untrusted = observation.failures.first else { break }
        }
        if let status = observation.status, status.me != member.id {
            throw .unreachable("another server responds at its address")
        }
        return observation
    }

    private func client(of url: ServerURL, named name: String) throws(TLSError) -> MemberClient {
        var direct = configuration
        direct.host = url.host
        direct.port = url.port
        direct.tls?.serverName = name
        return try MemberClient(direct)
    }

    private func webhookConfigurations(_ client: MemberClient) async -> [String: [String: String]] {
        var byType: [String: [String: String]] = [:]
        for type in ["mutating", "validating"] {
            let resource = "\(type)webhookconfiguration"
            guard let items = await client.list("/apis/admissionregistration.k8s.io/v1/\(resource)s") else { continue }
            let pairs = items.flatMap { item in
                item.items("webhooks").map {
                    ($0.text("name") ?? "", "\(resource)/\(item.field("metadata").text("name") ?? "")")
                }
            }
            byType[type] = Dictionary(pairs) { "\($0) \($1)" }
        }
        return byType
    }

    private func certificates() throws(PKIError) -> [CertificateDates] {
        guard let tls = kubeconfig.tls else { return [] }
        // A bundle can have retired CAs. The servers report the one that they use.
        let authority = try Certificate.all(pem: tls.serverCAsPEM).max { $0.notAfterSeconds < $1.notAfterSeconds }
        let client = try Certificate.chain(pem: tls.certificateChainPEM).first
        return [(authority, true), (client, false)].compactMap { certificate, isCA in
            guard let certificate else { return nil }
            return CertificateDates(
                title: "the kubeconfig's \(isCA ? "CA" : "client certificate")", isCA: isCA,
                notBefore: certificate.notBeforeSeconds, notAfter: certificate.notAfterSeconds)
        }
    }
}

extension ClusterObservation {
    /// The kubeconfig's server may be cut off, and then does not know the others' roles.
    fileprivate mutating func adoptLeadersView() {
        guard let view = members.first(where: { $0.confirmsReads && $0.status != nil })?.status else { return }
        for index in members.indices {
            guard let known = view.members.first(where: { $0.id == members[index].listed.id }) else { continue }
            members[index].listed.role = known.role
            members[index].listed.isHeard = known.isHeard
        }
    }
}
