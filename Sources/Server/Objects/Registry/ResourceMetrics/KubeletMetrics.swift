import APIErrors
import Wire

/// What a kubelet says at `/metrics/resource`: how much processor time and memory its node and pods have used.
package struct KubeletMetrics: Equatable, Sendable {
    struct Point: Equatable, Sendable {
        /// Since the container was started.
        var cpuNanoseconds: Int64 = 0
        var memoryBytes: Int64 = 0
        /// Nil for a node, and for a kubelet that does not say it.
        var startedAt: Timestamp?
        /// When the kubelet measured.
        var time: Timestamp
    }

    struct PodKey: Hashable, Sendable {
        var namespace: String
        var name: String
    }

    private(set) var node: Point?
    /// The containers of each pod by name. A pod of which a container has no complete point is missing, as a sum without
    /// it would be too low.
    private(set) var pods: [PodKey: [String: Point]] = [:]

    package struct Malformed: Error, Equatable, CustomStringConvertible {
        let line: String
        package var description: String { "no line of metrics: \(line.quoted)" }
    }

    /// Reads the text format of Prometheus. Skips metrics that are not needed.
    ///
    /// - Parameter now: The time of values without one.
    /// - Source: pkg/scraper/client/resource/decode.go of metrics-server.
    package init(text: [UInt8], now: Timestamp) throws(Malformed) {
        for line in text.split(separator: UInt8(ascii: "\n")) where line.first != UInt8(ascii: "#") {
            guard let metric = Metric(rawValue: String(decoding: line.prefix(while: Self.isInName), as: UTF8.self))
            else { continue }
            guard let sample = Sample(line.dropFirst(metric.rawValue.utf8.count), now: now) else {
                throw Malformed(line: String(decoding: line.prefix(Self.shownBytesMax), as: UTF8.self))
            }
            record(sample, metric)
        }
        if node?.isComplete == false { node = nil }
        pods = pods.filter { $0.value.values.allSatisfy(\.isComplete) }
    }

    private static let shownBytesMax = 200

    private static func isInName(_ byte: UInt8) -> Bool {
        byte != UInt8(ascii: "{") && byte != UInt8(ascii: " ") && byte != UInt8(ascii: "\t")
    }

    private enum Metric: String {
        case nodeCPU = "node_cpu_usage_seconds_total"
        case nodeMemory = "node_memory_working_set_bytes"
        case containerCPU = "container_cpu_usage_seconds_total"
        case containerMemory = "container_memory_working_set_bytes"
        case containerStart = "container_start_time_seconds"
    }

    private mutating func record(_ sample: Sample, _ metric: Metric) {
        var point: Point
        let pod = PodKey(namespace: sample.labels["namespace"] ?? "", name: sample.labels["pod"] ?? "")
        let container = sample.labels["container"] ?? ""
        switch metric {
        case .nodeCPU, .nodeMemory: point = node ?? Point(time: sample.time)
        default: point = pods[pod]?[container] ?? Point(time: sample.time)
        }
        switch metric {
        // The rate of the processor time depends on its own time.
        case .nodeCPU, .containerCPU: (point.cpuNanoseconds, point.time) = (sample.scaled(by: 1e9), sample.time)
        case .nodeMemory, .containerMemory: point.memoryBytes = sample.scaled(by: 1)
        case .containerStart:
            let nanoseconds = sample.scaled(by: 1e9)
            guard nanoseconds > 0 else { break }
            point.startedAt = Timestamp(
                seconds: nanoseconds / 1_000_000_000, nanoseconds: Int32(nanoseconds % 1_000_000_000))
        }
        switch metric {
        case .nodeCPU, .nodeMemory: node = point
        default: pods[pod, default: [:]][container] = point
        }
    }

    /// What follows the name of a metric: `{pod="a"} 1.5 1700000000000`.
    private struct Sample {
        var labels: [String: String] = [:]
        /// 0, which means unknown, in place of an impossible value.
        let value: Double
        let time: Timestamp

        /// Nil if the line has another form.
        init?(_ line: ArraySlice<UInt8>, now: Timestamp) {
            var rest = line
            if rest.first == UInt8(ascii: "{") {
                rest.removeFirst()
                guard let labels = Self.labels(&rest) else { return nil }
                self.labels = labels
            }
            let words = rest.split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") || $0 == UInt8(ascii: "\r") }
                .map { String(decoding: $0, as: UTF8.self) }
            guard (1...2).contains(words.count), let value = Double(words[0]) else { return nil }
            self.value = value.isFinite && value > 0 ? value : 0
            guard words.count == 2 else {
                time = now
                return
            }
            guard let milliseconds = Int64(words[1]), milliseconds >= 0 else { return nil }
            time = Timestamp(
                seconds: milliseconds / 1_000, nanoseconds: Int32(milliseconds % 1_000) * 1_000_000)
        }

        /// Limited to 64 bits.
        func scaled(by factor: Double) -> Int64 { Int64(SaturatingInt((value * factor).rounded())) }

        /// Reads up to the closing brace; nil without one.
        private static func labels(_ rest: inout ArraySlice<UInt8>) -> [String: String]? {
            var labels: [String: String] = [:]
            while let byte = rest.first {
                if byte == UInt8(ascii: "}") {
                    rest.removeFirst()
                    return labels
                }
                if byte == UInt8(ascii: ",") || byte == UInt8(ascii: " ") {
                    rest.removeFirst()
                    continue
                }
                guard let equals = rest.firstIndex(of: UInt8(ascii: "=")) else { return nil }
                let name = String(decoding: rest[..<equals], as: UTF8.self)
                rest = rest[(equals + 1)...]
                guard rest.popFirst() == UInt8(ascii: "\""), let value = quoted(&rest) else { return nil }
                labels[name] = value
            }
            return nil
        }

        /// Reads up to the closing quote; nil without one.
        private static func quoted(_ rest: inout ArraySlice<UInt8>) -> String? {
            var text: [UInt8] = []
            while let byte = rest.popFirst() {
                switch byte {
                case UInt8(ascii: "\""): return String(decoding: text, as: UTF8.self)
                case UInt8(ascii: "\\"):
                    guard let escaped = rest.popFirst() else { return nil }
                    text.append(escaped == UInt8(ascii: "n") ? UInt8(ascii: "\n") : escaped)
                default: text.append(byte)
                }
            }
            return nil
        }
    }
}

extension KubeletMetrics.Point {
    fileprivate var isComplete: Bool { cpuNanoseconds > 0 && memoryBytes > 0 }
}
