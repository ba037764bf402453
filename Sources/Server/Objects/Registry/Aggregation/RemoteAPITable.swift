import Monitoring

/// The remote APIs of a catalog, and what is known about their contents.
package struct RemoteAPITable: Sendable {
    package struct Entry: Hashable, Sendable {
        package let api: RemoteAPI
        /// Nil until it was read once.
        package var contents: RemoteContents?
    }

    /// By the name of the APIService.
    private var entries: [String: Entry] = [:]
    /// By `GROUP/VERSION`.
    private var names: [String: String] = [:]
    /// How often each API became unavailable, by the reason.
    private var outages: [Outage: Int64] = [:]

    private struct Outage: Hashable, Sendable {
        let name: String
        let reason: String
    }

    var isEmpty: Bool { entries.isEmpty }

    /// Sorted by name.
    package var all: [(name: String, entry: Entry)] { entries.sorted { $0.key < $1.key }.map { ($0.key, $0.value) } }

    package subscript(apiVersion apiVersion: String) -> Entry? { names[apiVersion].flatMap { entries[$0] } }

    /// Returns the API below whose path a request is: `/apis/GROUP/VERSION/...`, also after `/openapi/v3`.
    package func api(path: String) -> RemoteAPI? {
        guard !entries.isEmpty else { return nil }
        let isOfOpenAPI = path.hasPrefix("/openapi/v3/")
        let parts = path.utf8.dropFirst(isOfOpenAPI ? "/openapi/v3".utf8.count : 0).split(
            separator: UInt8(ascii: "/"), maxSplits: 3)
        guard parts.count >= 3, parts[0].elementsEqual("apis".utf8) else { return nil }
        return self[apiVersion: "\(Substring(parts[1]))/\(Substring(parts[2]))"]?.api
    }

    /// Replaces the API of an APIService; nil removes it. Returns whether anything has changed.
    mutating func set(_ api: RemoteAPI?, name: String) -> Bool {
        let before = entries[name]
        guard before?.api != api else { return false }
        if before?.api.isAvailable == true, let reason = api?.unavailability {
            outages[Outage(name: name, reason: reason), default: 0] += 1
        }
        if api == nil { outages = outages.filter { $0.key.name != name } }
        if let before { names[before.api.apiVersion] = nil }
        // The contents stay until others are read, also while the server is unavailable.
        let isSame = before?.api.apiVersion == api?.apiVersion
        entries[name] = api.map { Entry(api: $0, contents: isSame ? before?.contents : nil) }
        if let api { names[api.apiVersion] = name }
        return true
    }

    /// The metrics of kube-aggregator, for which monitoring has alerts.
    var families: [MetricFamily] {
        [
            MetricFamily(
                "aggregator_unavailable_apiservice", .gauge, "Whether an aggregated API is unavailable (1) or not (0).",
                all.map { .init([(name: "name", value: $0.name)], .integer($0.entry.api.isAvailable ? 0 : 1)) }),
            MetricFamily(
                "aggregator_unavailable_apiservice_total", .counter, "How often an aggregated API became unavailable.",
                outages.sorted { ($0.key.name, $0.key.reason) < ($1.key.name, $1.key.reason) }.map {
                    .init(
                        [(name: "name", value: $0.key.name), (name: "reason", value: $0.key.reason)], .integer($0.value)
                    )
                }),
        ]
    }

    /// Records what a server said. Returns whether it has changed.
    mutating func set(_ contents: RemoteContents, of name: String) -> Bool {
        guard let before = entries[name], before.contents != contents else { return false }
        entries[name]?.contents = contents
        return true
    }
}
