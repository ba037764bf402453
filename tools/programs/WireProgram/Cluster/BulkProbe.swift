import GRPC
import KubeClient
import Transport

/// Finds out whether a server has the bulk service, by asking it for no objects.
enum BulkProbe {
    private enum Answer {
        case present, absent
        /// A load balancer may have chosen a member that has just failed.
        case interrupted
    }

    /// From the first failure. Enough for a load balancer to notice a failed member.
    private static let retryDurationMax: Duration = .seconds(15)
    private static let pause: Duration = .milliseconds(500)
    private static let responseTimeout: Duration = .seconds(30)

    /// Returns false if the server cannot be reached: the first request over HTTP then says why.
    static func findsService(at kubeconfig: Kubeconfig) async throws -> Bool {
        var answer: Answer = try await attempt(kubeconfig)
        let deadline: ContinuousClock.Instant = .now + retryDurationMax
        while answer == .interrupted, ContinuousClock.now < deadline {
            try await Task.sleep(for: pause)
            answer = try await attempt(kubeconfig)
        }
        return answer == .present
    }

    private static func attempt(_ kubeconfig: Kubeconfig) async throws -> Answer {
        let configuration: HTTPClientConfiguration = try await kubeconfig.currentConfiguration()
        let loops = HTTPClientLoops(threadCount: 1)
        var client: HTTP2Client?
        var answer: Answer = .absent
        do throws(HTTPClientError) {
            let connected = try await HTTP2Client(configuration, loops: loops)
            client = connected
            answer = try await read(connected)
        } catch {
            switch error {
            // Without TLS, a server that lacks HTTP/2 closes the connection too.
            case .disconnected where configuration.tls != nil: answer = .interrupted
            // The server has stalled, after or during the handshake.
            case .unreachable(_, let obstacle) where client != nil || obstacle == .silence:
                answer = .interrupted
            default: break
            }
        }
        await client?.close()
        await loops.shutdown()
        return answer
    }

    /// A `GRPCClientCall` would report every failure of the connection as UNAVAILABLE.
    private static func read(_ client: HTTP2Client) async throws(HTTPClientError) -> Answer {
        let headers: HTTPHeaders = [
            "content-type": "application/grpc", "te": "trailers", "user-agent": Cluster.userAgent,
        ]
        let call: HTTP2Call = try await client.begin(
            target: "/martlet.bulk.v1.Bulk/Read", headers: headers, timeout: responseTimeout)
        let emptyMessage: [UInt8] = [0, 0, 0, 0, 0]
        await call.finish(with: emptyMessage)
        let status: Int = try await call.head().status
        guard status == 200 else { return (502...504).contains(status) ? .interrupted : .absent }
        while try await call.next() != nil {}
        let trailers: HTTPHeaders = await call.trailers()
        guard let number = trailers["grpc-status"].flatMap({ Int($0) }), let code = GRPCStatus.Code(rawValue: number)
        else { return .absent }
        switch code {
        case .unavailable: return .interrupted
        case .unimplemented, .unknown: return .absent
        default: return .present
        }
    }
}
