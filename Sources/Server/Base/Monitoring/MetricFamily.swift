/// The metrics with one name, distinguished by their labels.
public struct MetricFamily: Sendable {
    public enum Kind: String, Sendable { case counter, gauge, histogram }

    public enum Value: Sendable {
        case integer(Int64)
        case number(Double)
        case histogram(Histogram)
    }

    public struct Sample: Sendable {
        public var labels: [(name: String, value: String)]
        public var value: Value

        public init(_ labels: [(name: String, value: String)] = [], _ value: Value) {
            (self.labels, self.value) = (labels, value)
        }
    }

    public var name: String
    public var kind: Kind
    public var help: String
    public var samples: [Sample]

    public init(_ name: String, _ kind: Kind, _ help: String, _ samples: [Sample]) {
        (self.name, self.kind, self.help, self.samples) = (name, kind, help, samples)
    }

    /// Creates a family with a single value.
    public init(_ name: String, _ kind: Kind, _ help: String, _ value: Int64) {
        self.init(name, kind, help, [Sample([], .integer(value))])
    }
}

// MARK: Text

extension MetricFamily {
    /// The family's HELP and TYPE lines.
    public var header: String { "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n" }

    /// Appends the family in Prometheus' text format, version 0.0.4, or nothing if it has no samples.
    public func write(to text: inout String) {
        guard !samples.isEmpty else { return }
        text += header
        for sample in samples {
            let labels = sample.labels.map { "\($0.name)=\"\(Self.escaped($0.value))\"" }
            switch sample.value {
            case .integer(let number): text += "\(name)\(Self.braced(labels)) \(number)\n"
            case .number(let number): text += "\(name)\(Self.braced(labels)) \(number)\n"
            case .histogram(let histogram): write(histogram, labels, to: &text)
            }
        }
    }

    private func write(_ histogram: Histogram, _ labels: [String], to text: inout String) {
        var count: UInt64 = 0
        for (bound, more) in zip(histogram.buckets.seconds + ["+Inf"], histogram.counts) {
            count += more
            text += "\(name)_bucket\(Self.braced(labels + ["le=\"\(bound)\""])) \(count)\n"
        }
        text += "\(name)_sum\(Self.braced(labels)) \(histogram.sumSeconds)\n"
        text += "\(name)_count\(Self.braced(labels)) \(count)\n"
    }

    private static func braced(_ labels: [String]) -> String {
        labels.isEmpty ? "" : "{\(labels.joined(separator: ","))}"
    }

    private static func escaped(_ value: String) -> String {
        guard value.utf8.contains(where: { $0 == 0x22 || $0 == 0x5C || $0 == 0x0A }) else { return value }
        var escaped = ""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\"", "\\": escaped += "\\\(scalar)"
            case "\n": escaped += "\\n"
            default: escaped.unicodeScalars.append(scalar)
            }
        }
        return escaped
    }
}
