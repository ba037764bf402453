import Transport
import Wire

/// Reads one API server. None of its requests needs quorum or writes.
///
/// The requests follow each other on one connection, so a load balancer sends them all to the same member.
struct MemberClient: Sendable {
    typealias Failure = MemberObservation.Failure

    static let statusPath: String = "/martlet/store/status"
    /// The status waits five seconds for a leader.
    private static let timeout: Duration = .seconds(20)
    private static let responseBytesMax: Int = 64 * 1024 * 1024
    private static let failedChecksMax: Int = 32

    let http: HTTPClient
    private let pathPrefix: String

    init(_ configuration: HTTPClientConfiguration, pathPrefix: String = "") throws(TLSError) {
        var configuration = configuration
        configuration.headers.add("user-agent", "martlet-doctor")
        http = try HTTPClient(configuration, loops: HTTPClientLoops(threadCount: 1))
        self.pathPrefix = pathPrefix
    }

    func observe() async -> MemberObservation {
        var member = MemberObservation()
        do throws(Failure) { member.status = StoreStatus(try await json(Self.statusPath)) } catch {
            member.failures.append(error)
            if error == .unauthenticated || member.silence != nil { return member }
        }
        do throws(Failure) { member.failedChecks = try await failedChecks() } catch { member.failures.append(error) }
        do throws(Failure) { member.metrics = try await metrics() } catch { member.failures.append(error) }
        return member
    }

    /// Returns the objects as this member has them; nil if they cannot be listed.
    func list(_ path: String, onlyMetadata: Bool = false) async -> [Value]? {
        let format: String? = onlyMetadata ? "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1" : nil
        do throws(Failure) {
            return try await json("\(path)?resourceVersion=0", as: format).items("items")
        } catch {
            return nil
        }
    }

    func leftovers() async -> ClusterObservation.Leftovers? {
        let found: Value
        do throws(Failure) { found = try await json("\(Self.statusPath)?view=leftovers") } catch {
            if case .forbidden = error { return nil }
            if case .notFound = error { return nil }
            return .failed
        }
        guard case .int(let count) = found.field("leftoverCount") else { return .failed }
        var names: [String] = []
        for case .string(let name) in found.items("leftovers") { names.append(name) }
        return .counted(count, firstNames: names)
    }

    private func failedChecks() async throws(Failure) -> [String: String] {
        let (status, body) = try await get("/readyz", accepting: [200, 500])
        var checks: [String: String] = [:]
        let lines = String(decoding: body, as: UTF8.self).split(separator: "\n").filter { $0.hasPrefix("[-]") }
        for line in lines.prefix(Self.failedChecksMax) {
            let name = String(
                line.dropFirst(3).prefix { $0.isASCII && ($0.isLetter || $0.isNumber || "-/".contains($0)) })
            checks[name] = try await reason(ofCheck: name)
        }
        guard status == 200 || !lines.isEmpty else { throw .unexpected("/readyz responds with \(status)") }
        return checks
    }

    /// Returns nil if the check passes by now.
    private func reason(ofCheck name: String) async throws(Failure) -> String? {
        let (status, body) = try await get("/readyz/\(name)", accepting: [200, 403, 500])
        guard status == 500 else { return status == 200 ? nil : "the check \(name) of /readyz fails" }
        var text = String(decoding: body, as: UTF8.self).prefix { $0 != "\n" }
        for prefix in ["internal server error: ", "etcd failed: "] where text.hasPrefix(prefix) {
            text = text.dropFirst(prefix.count)
        }
        return String(text)
    }

    private func metrics() async throws(Failure) -> MetricsPage {
        let body = try await get("/metrics").body
        do throws(MetricsPage.Malformed) { return try MetricsPage(body) } catch {
            throw .unexpected("line \(error.line) of /metrics is not in Prometheus' format")
        }
    }

    private func json(_ path: String, as format: String? = nil) async throws(Failure) -> Value {
        let body = try await get(path, as: format).body
        do throws(JSONError) { return try Value(json: body) } catch { throw .unexpected("\(path) is not JSON") }
    }

    private func get(_ path: String, as format: String? = nil, accepting: [Int] = [200]) async throws(Failure) -> (
        status: Int, body: [UInt8]
    ) {
        var request = HTTPClientRequest(.get, pathPrefix + path)
        request.timeout = Self.timeout
        if let format { request.headers.add("accept", format) }
        let response: HTTPClientResponse
        do throws(HTTPClientError) { response = try await http.send(request) } catch {
            if case .tls(.untrustedServer) = error { throw .untrusted("\(error)") }
            throw .unreachable("\(error)")
        }
        let body: [UInt8]
        do { body = try await response.body.collect(upTo: Self.responseBytesMax) } catch {
            throw .unexpected("the response of \(path) is incomplete or too large")
        }
        if accepting.contains(response.status) { return (response.status, body) }
        switch response.status {
        case 401: throw .unauthenticated
        case 403: throw .forbidden(path: path)
        case 404: throw .notFound(path: path)
        default: throw .unexpected("\(path) responds with \(response.status)")
        }
    }
}
