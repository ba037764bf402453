import APIErrors
import Kubernetes
import Wire

extension CoreV1.Pod {
    /// The log of a container on a simulated node: one line that says what would run.
    ///
    /// - Throws: 400 with a kubelet's message if the container has no log yet.
    func simulatedLog(of name: String, _ options: LogOptions, now: Timestamp) throws(APIError) -> String {
        let all = status.initContainerStatuses + status.containerStatuses + status.ephemeralContainerStatuses
        let known = all.first { $0.name == name }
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
        if options.tailLines == 0 || oldest.map({ start < $0 }) ?? false { return "" }
        let time = options.showsTimes ? "\(start.rfc3339) " : ""
        let line =
            "\(time)Simulated: nothing runs, so there is no output. "
            + "A real node would run \(whatRuns(in: name)).\n"
        return String(decoding: line.utf8.prefix(options.bytesMax ?? .max), as: UTF8.self)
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
