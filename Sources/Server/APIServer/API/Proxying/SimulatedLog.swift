import APIErrors
import Kubernetes
import Registry
import Wire

extension APIServer {
    /// Interval between checks whether a container whose log is followed has ended.
    private static let followInterval = Duration.milliseconds(500)

    /// Responds with the log of a container on a simulated node. A followed log ends with the container.
    ///
    /// The log of an interactive container ends at once: kubectl follows it when it cannot attach, and would never exit.
    func simulatedLog(of pod: CoreV1.Pod, _ container: String, _ options: LogOptions) throws(APIError) -> APIResponse {
        let log = try pod.simulatedLog(of: container, options, now: registry.environment.now())
        let bytes = Array(log.utf8.prefix(options.bytesMax ?? .max))
        guard options.follows, !options.isPrevious, bytes.count < options.bytesMax ?? .max,
            let id = pod.runningID(of: container), !pod.isInteractive(container)
        else { return APIResponse(status: 200, contentType: "text/plain", body: .bytes(bytes)) }
        let namespace = pod.metadata.namespace
        let name = pod.metadata.name
        var response = APIResponse(
            status: 200, contentType: "text/plain",
            body: .stream { [self] writer in
                try await writer.write(bytes)
                while !isStopping.isSet {
                    let current: CoreV1.Pod? = try registry.find(namespace: namespace, name: name)
                    guard current?.runningID(of: container) == id else { return }
                    try await registry.environment.sleep(Self.followInterval)
                }
            })
        response.isCompressible = false
        response.isLongRunning = true
        return response
    }
}

extension CoreV1.Pod {
    /// The ID of a container; nil if it is not running.
    func runningID(of name: String) -> String? {
        guard let known = containerStatus(name), known.state.running != nil else { return nil }
        return known.containerID
    }

    fileprivate func isInteractive(_ name: String) -> Bool {
        spec.containers.contains { $0.name == name && $0.stdin }
            || spec.ephemeralContainers.map(\.ephemeralContainerCommon).contains { $0.name == name && $0.stdin }
    }

    private func containerStatus(_ name: String) -> CoreV1.ContainerStatus? {
        (status.initContainerStatuses + status.containerStatuses + status.ephemeralContainerStatuses)
            .first { $0.name == name }
    }

    /// The log of a container on a simulated node: the text of an annotation, or one line that says what would run. All
    /// lines have the time of the container's start.
    ///
    /// - Throws: 400 with a kubelet's message if the container has no log yet.
    fileprivate func simulatedLog(of name: String, _ options: LogOptions, now: Timestamp) throws(APIError) -> String {
        let known = containerStatus(name)
        let last = known?.lastState.terminated
        guard !options.isPrevious || last != nil else {
            throw .badRequest("previous terminated container \(name.quoted) in pod \(metadata.name.quoted) not found")
        }
        let current = known?.state.running?.startedAt ?? known?.state.terminated?.startedAt
        guard let start = options.isPrevious ? last?.startedAt : current ?? last?.startedAt else {
            let reason = known?.state.waiting?.reason ?? "ContainerCreating"
            throw .badRequest(
                "container \(name.quoted) in pod \(metadata.name.quoted) is waiting to start: \(reason)")
        }
        let oldest = options.sinceTime ?? options.sinceSeconds.map { now - .seconds($0) }
        if oldest.map({ start < $0 }) ?? false { return "" }
        let time = options.showsTimes ? "\(start.rfc3339) " : ""
        let text =
            metadata.annotation("simulated.martlet.dev/logs.\(name)")
            ?? metadata.annotation("simulated.martlet.dev/logs")
            ?? "Simulated: nothing runs, so there is no output. A real node would run \(whatRuns(in: name))."
        var lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        if lines.last?.isEmpty == true { lines.removeLast() }
        return lines.suffix(options.tailLines ?? .max).map { "\(time)\(String(decoding: $0, as: UTF8.self))\n" }
            .joined()
    }

    /// `busybox:1.36 with sh -c "sleep 60"`
    private func whatRuns(in name: String) -> String {
        guard let container = (spec.containers + spec.initContainers).first(where: { $0.name == name }) else {
            let debug = spec.ephemeralContainers.map(\.ephemeralContainerCommon).first { $0.name == name }
            return debug?.image ?? name
        }
        let words = (container.command + container.args).map { $0.contains(" ") ? $0.quoted : $0 }
        return container.image + (words.isEmpty ? "" : " with \(words.joined(separator: " "))")
    }
}
