import APIErrors
import Kubernetes
import Registry
import Synchronization
import Timeouts
import Wire

extension APIServer {
    /// Nodes that are asked at a time.
    private static let requestsMax = 32
    private static let answerBytesMax = 8 << 20
    private static let answerTimeout = Duration.seconds(10)
    /// How soon a cluster without nodes is looked at again.
    private static let emptyInterval = Duration.seconds(1)

    /// Reads from the kubelets what nodes and pods use, until the task is cancelled. Does nothing while a metrics server
    /// is installed.
    ///
    /// Each member does so, as each answers for metrics.k8s.io.
    ///
    /// - Parameters:
    ///   - simulatesNodes: Whether this server has simulated nodes, which may not have registered yet.
    ///   - report: Receives why a node has no metrics, once until it has some again.
    public func followKubeletMetrics(simulatesNodes: Bool, report: @escaping @Sendable (String) -> Void) async {
        var silent: Set<String> = []
        while !Task.isCancelled {
            var interval = MeasuredUsage.interval
            do throws(APIError) {
                let failures = try await readKubeletMetrics(simulatesNodes: simulatesNodes)
                for (node, reason) in failures.sorted(by: { $0.key < $1.key }) where !silent.contains(node) {
                    report("node \(node) has no metrics: \(reason)")
                }
                silent = Set(failures.keys)
                if !registry.resources.current.showsMetrics { interval = Self.emptyInterval }
            } catch { report("the nodes' metrics are not read: \(error.message)") }
            do { try await registry.environment.sleep(interval) } catch { return }
        }
    }

    /// Asks each kubelet once. Returns why nodes did not answer, by their names.
    func readKubeletMetrics(simulatesNodes: Bool = false) async throws(APIError) -> [String: String] {
        let type = MetricsV1beta1.NodeMetrics.messageType
        guard registry.resources.current.remote[apiVersion: type.apiVersion] == nil else {
            record([:], hasSimulated: true, hasKubelets: false)
            return [:]
        }
        var (servers, failures, hasSimulated) = ([String: RemoteServer](), [String: String](), simulatesNodes)
        let hasKubelet = { (node: EncodedObject) in
            // There may be very many of the others, and this happens all the time.
            let isSimulated = node.isSimulatedNode
            hasSimulated = hasSimulated || isSimulated
            return !isSimulated
        }
        try registry.forEach(CoreV1.Node.self, where: hasKubelet) { node in
            do throws(APIError) {
                switch try Kubelet(of: node, preferring: forwarding.kubeletAddressTypes) {
                case .simulated: hasSimulated = true
                case .server(let host, let port):
                    let tls = RemoteServer.TLS(name: host, authorities: .kubelets, identity: .kubeletClient)
                    servers[node.metadata.name] = RemoteServer(host: host, port: port, tls: tls)
                }
            } catch { failures[node.metadata.name] = error.message }
        }
        var answers: [String: KubeletMetrics] = [:]
        await withTaskGroup(of: (String, Result<KubeletMetrics, ForwardingFailure>).self) { group in
            var waiting = servers.makeIterator()
            func askNext() {
                guard let (name, server) = waiting.next() else { return }
                group.addTask { (name, await self.metrics(of: server)) }
            }
            for _ in 0..<Self.requestsMax { askNext() }
            for await (name, result) in group {
                switch result {
                case .success(let answer): answers[name] = answer
                case .failure(let failure): failures[name] = failure.reason
                }
                askNext()
            }
        }
        record(answers, hasSimulated: hasSimulated, hasKubelets: !servers.isEmpty)
        return failures
    }

    /// Without nodes that report, there is no API of metrics in discovery, so that clients say what is missing.
    /// A failed scrape does not remove it.
    private func record(_ answers: [String: KubeletMetrics], hasSimulated: Bool, hasKubelets: Bool) {
        _ = registry.resources.change { catalog in
            catalog.usage.record(answers)
            catalog.showsMetrics = hasSimulated || !answers.isEmpty || (hasKubelets && catalog.showsMetrics)
            return true
        }
    }

    private func metrics(of server: RemoteServer) async -> Result<KubeletMetrics, ForwardingFailure> {
        guard let forwarder = forwarding.forwarder else {
            return .failure(ForwardingFailure("this server has no client for others"))
        }
        let now = registry.environment.now()
        let result = await within(Self.answerTimeout) { () -> Result<KubeletMetrics, ForwardingFailure> in
            do {
                var request = ForwardedRequest(server, target: "/metrics/resource")
                request.headers = [("accept", "text/plain")]
                let response = try await forwarder.forward(request)
                let text = try await response.bytes(upTo: Self.answerBytesMax)
                guard response.status == 200 else { return .failure(ForwardingFailure("status \(response.status)")) }
                return .success(try KubeletMetrics(text: text, now: now))
            } catch let failure as ForwardingFailure {
                return .failure(failure)
            } catch { return .failure(ForwardingFailure("\(error)")) }
        }
        return result ?? .failure(ForwardingFailure("no answer within \(Self.answerTimeout)"))
    }
}
