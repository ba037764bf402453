import APIClient
import APIErrors
import Kubernetes
import Logging
import SchedulerEngine
import Wire

/// Asks the extenders of a configuration about pods.
///
/// - Source: the types of k8s.io/kube-scheduler/extender/v1. Go reads their names in any case.
struct Extenders: Sendable {
    /// Extenders score from 0 to 10, and plugins from 0 to 100.
    private static let scoreFactor: SaturatingInt = 10

    private let all: [Extender]
    private let client: any APIClient
    private let logger: Logger
    /// Nil unless an extender needs whole nodes.
    private let nodes: Informer?

    init(_ all: [Extender], client: any APIClient, time: any TimeSource, logger: Logger) {
        self.all = all
        self.client = client
        self.logger = logger
        let needsNodes: Bool = all.contains { !$0.hasNodeCache && ($0.filterVerb ?? $0.prioritizeVerb) != nil }
        nodes = needsNodes ? Informer(CoreV1.Node.messageType, client: client, time: time, logger: logger) : nil
    }

    /// Runs until the task is cancelled.
    func run() async { await nodes?.run() }

    // MARK: Filters and scores

    func advice(on asked: ExtenderQuery) async -> ExtenderAdvice {
        var advice = ExtenderAdvice()
        let pod: CoreV1.Pod
        do throws(ExtenderFailure) {
            pod = try await self.pod(asked.pod)
            await nodes?.waitUntilSynced()
            var passing: [String] = asked.nodes
            for extender in all where extender.manages(pod) && !passing.isEmpty {
                try await unlessIgnorable(extender) { () async throws(ExtenderFailure) in
                    passing = try await filter(passing, for: pod, by: extender, reasons: &advice.reasons)
                }
            }
            for name in passing { advice.scores[name] = 0 }
        } catch {
            advice.failure = "\(error)"
            return advice
        }
        for extender in all where extender.manages(pod) && advice.scores.count > 1 {
            // As in Kubernetes, a pod is placed without the scores of an extender that fails.
            do throws(ExtenderFailure) { try await score(&advice.scores, for: pod, by: extender) } catch {
                logger.warning("\(error)")
            }
        }
        return advice
    }

    private func filter(
        _ names: [String], for pod: CoreV1.Pod, by extender: Extender, reasons: inout [String: String]
    ) async throws(ExtenderFailure) -> [String] {
        guard let verb = extender.filterVerb else { return names }
        let result = try ExtenderResult(try await extender.call(verb, arguments(pod, names, for: extender)))
        for field in ["failednodes", "failedandunresolvablenodes"] {
            for (node, reason) in JSONParts.members(of: result[field]) ?? [:] {
                reasons[node] = ExtenderResult.text(reason)
            }
        }
        let named: [String]? =
            extender.hasNodeCache ? JSONParts.children(of: result["nodenames"])?.map(JSONParts.text) : nil
        let items: [ArraySlice<UInt8>] =
            JSONParts.members(of: result["nodes"])?["items"].flatMap(JSONParts.children) ?? []
        let listed: [String] = items.compactMap { item in
            JSONParts.members(of: item)?["metadata"].flatMap(JSONParts.members)?["name"].map(JSONParts.text)
        }
        let passing = Set(named ?? listed)
        return names.filter(passing.contains)
    }

    private func score(
        _ scores: inout [String: SaturatingInt], for pod: CoreV1.Pod, by extender: Extender
    ) async throws(ExtenderFailure) {
        guard let verb = extender.prioritizeVerb else { return }
        let response: [UInt8] = try await extender.call(verb, arguments(pod, scores.keys.sorted(), for: extender))
        var sums: [String: SaturatingInt] = scores
        for element in JSONParts.children(of: response[...]) ?? [] {
            // Go reads null and a missing field as zero.
            if element.starts(with: "null".utf8) { continue }
            let entry = try ExtenderResult(Array(element))
            let number = String(decoding: entry["score"].prefix { $0 > UInt8(ascii: " ") }, as: UTF8.self)
            if number.isEmpty || number == "null" { continue }
            guard let score = Int64(number) else {
                throw ExtenderFailure(
                    description: "the extender at \(extender.url) has sent a score that is no integer")
            }
            let host: String = JSONParts.text(entry["host"])
            sums[host]? += SaturatingInt(score) * SaturatingInt(extender.weight) * Self.scoreFactor
        }
        scores = sums
    }

    private func arguments(_ pod: CoreV1.Pod, _ names: [String], for extender: Extender) -> [UInt8] {
        var json: [UInt8] = Array(#"{"Pod":"#.utf8) + ObjectCodec.encode(pod.tree, .json)
        if extender.hasNodeCache {
            json += Array(#","NodeNames":"#.utf8) + Value.list(names.map(Value.string)).json
        } else {
            let items: [[UInt8]] = names.compactMap { nodes?.object(ObjectKey(name: $0)) }.map {
                ObjectCodec.encode($0, .json)
            }
            json +=
                Array(#","Nodes":{"metadata":{},"items":["#.utf8) + items.joined(separator: [UInt8(ascii: ",")])
                + "]}".utf8
        }
        return json + "}".utf8
    }

    // MARK: Bindings and preemptions

    /// Returns false if no extender binds the pod.
    func bind(_ placement: Placement) async throws(ExtenderFailure) -> Bool {
        guard let extender = all.first(where: { $0.bindVerb != nil }), let verb = extender.bindVerb,
            extender.manages(try await pod(placement.pod))
        else { return false }
        let arguments = ValueMap([
            ("PodName", .string(placement.pod.name)), ("PodNamespace", .string(placement.pod.namespace)),
            ("PodUID", .string(placement.uid)), ("Node", .string(placement.node)),
        ])
        _ = try ExtenderResult(try await extender.call(verb, Value.map(arguments).json))
        return true
    }

    /// Returns whether all extenders accept the node of a preemption, and each of its victims. The pod would not fit
    /// with fewer victims, so the others are not deleted either.
    func accept(_ preemption: Preemption) async throws(ExtenderFailure) -> Bool {
        guard all.contains(where: { $0.preemptVerb != nil }) else { return true }
        let preemptor: CoreV1.Pod = try await pod(preemption.preemptor.name)
        var isAccepted: Bool = true
        for extender in all where extender.manages(preemptor) && isAccepted {
            guard let verb = extender.preemptVerb else { continue }
            var victims: [[UInt8]] = []
            for victim in preemption.victims {
                victims.append(
                    extender.hasNodeCache
                        ? Value.map(ValueMap([("UID", .string(victim.uid))])).json
                        : ObjectCodec.encode(try await pod(victim.name).tree, .json))
            }
            var json: [UInt8] = Array(#"{"Pod":"#.utf8) + ObjectCodec.encode(preemptor.tree, .json)
            json += Array(#","NodeNameTo\#(extender.hasNodeCache ? "Meta" : "")Victims":{"#.utf8)
            json += Value.string(preemption.node).json + Array(#":{"Pods":["#.utf8)
            json += Array(victims.joined(separator: [UInt8(ascii: ",")])) + Array(#"],"NumPDBViolations":0}}}"#.utf8)
            try await unlessIgnorable(extender) { () async throws(ExtenderFailure) in
                let result = try ExtenderResult(try await extender.call(verb, json))
                let returned: Set<String>? = result.victims(on: preemption.node)
                isAccepted = returned?.isSuperset(of: preemption.victims.map(\.uid)) == true
            }
        }
        return isAccepted
    }

    private func unlessIgnorable(
        _ extender: Extender, _ call: () async throws(ExtenderFailure) -> Void
    ) async throws(ExtenderFailure) {
        do throws(ExtenderFailure) { try await call() } catch  where extender.isIgnorable { logger.warning("\(error)") }
    }

    private func pod(_ name: PodName) async throws(ExtenderFailure) -> CoreV1.Pod {
        do throws(APIError) {
            return try await client.get(CoreV1.Pod.self, namespace: name.namespace, name: name.name)
        } catch {
            throw ExtenderFailure(description: "the pod cannot be read for an extender: \(error.message)")
        }
    }
}

/// A JSON object from an extender.
private struct ExtenderResult {
    private let members: [String: ArraySlice<UInt8>]

    /// - Throws: If it is no object, or has an `Error`.
    init(_ json: [UInt8]) throws(ExtenderFailure) {
        guard let found = JSONParts.members(of: json[...]) else {
            throw ExtenderFailure(description: "an extender's response is no JSON object")
        }
        members = Dictionary(found.map { ($0.lowercased(), $1) }) { first, _ in first }
        let error: String = Self.text(self["error"])
        guard error.isEmpty else { throw ExtenderFailure(description: error) }
    }

    /// - Parameter name: In lower case.
    subscript(name: String) -> ArraySlice<UInt8> { members[name] ?? [] }

    /// Returns the UIDs of the victims on a node; nil if the node is not listed.
    func victims(on node: String) -> Set<String>? {
        func values(of name: String, in object: ArraySlice<UInt8>) -> [ArraySlice<UInt8>] {
            (JSONParts.members(of: object) ?? [:]).filter { $0.key.lowercased() == name }.map(\.value)
        }
        guard let entry = JSONParts.members(of: self["nodenametometavictims"])?[node] else { return nil }
        let pods: [ArraySlice<UInt8>] = values(of: "pods", in: entry).flatMap { JSONParts.children(of: $0) ?? [] }
        return Set(pods.flatMap { values(of: "uid", in: $0) }.map(Self.text))
    }

    /// Returns the content of a string; empty for any other value.
    static func text(_ json: ArraySlice<UInt8>) -> String {
        do { return try Value(json: Array(json)).asString ?? "" } catch { return "" }
    }
}
