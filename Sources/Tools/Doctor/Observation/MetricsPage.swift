/// The gauges and counters of a page in Prometheus' text format.
package struct MetricsPage: Sendable {
    struct Sample: Sendable {
        var labels: [String: String] = [:]
        /// Rounded toward zero.
        var value: Int64 = 0

        subscript(label: String) -> String { labels[label] ?? "" }
    }

    package struct Malformed: Error, Equatable {
        let line: Int
    }

    /// Values are clamped to this, so that sums and percentages do not overflow.
    private static let valueMax: Double = 1e16

    private var samples: [String: [Sample]] = [:]

    /// Omits the buckets of histograms, and values that are not a number.
    package init(_ bytes: [UInt8]) throws(Malformed) {
        for (index, line) in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).enumerated() {
            guard let first = line.first, first != UInt8(ascii: "#") else { continue }
            var rest = line
            let name = rest.take(until: "{ ")
            guard !name.hasSuffix("_bucket") else { continue }
            guard let labels = rest.takeLabels(), rest.skip(" "), let value = Double(rest.take(until: " ")) else {
                throw Malformed(line: index + 1)
            }
            guard !value.isNaN else { continue }
            let clamped = max(-Self.valueMax, min(value, Self.valueMax))
            samples[name, default: []].append(Sample(labels: labels, value: Int64(clamped)))
        }
    }

    func all(_ name: String) -> [Sample] { samples[name] ?? [] }

    /// The value of a metric with one sample; nil if the page lacks it.
    subscript(name: String) -> Int64? { samples[name]?.first?.value }

    func isPositive(_ name: String) -> Bool { (self[name] ?? 0) > 0 }
}

extension ArraySlice<UInt8> {
    fileprivate mutating func take(until ends: String) -> String {
        let taken = prefix { !ends.utf8.contains($0) }
        removeFirst(taken.count)
        return String(decoding: taken, as: UTF8.self)
    }

    fileprivate mutating func skip(_ text: String) -> Bool {
        guard starts(with: text.utf8) else { return false }
        removeFirst(text.utf8.count)
        return true
    }

    /// Returns nil if the labels are malformed.
    fileprivate mutating func takeLabels() -> [String: String]? {
        var labels: [String: String] = [:]
        guard skip("{") else { return labels }
        while !skip("}") {
            let name = take(until: "=")
            guard skip("=\""), let value = takeQuoted() else { return nil }
            labels[name] = value
            _ = skip(",")
        }
        return labels
    }

    private mutating func takeQuoted() -> String? {
        var bytes: [UInt8] = []
        while let byte = popFirst() {
            if byte == UInt8(ascii: "\"") { return String(decoding: bytes, as: UTF8.self) }
            if byte != UInt8(ascii: "\\") {
                bytes.append(byte)
            } else if let escaped = popFirst() {
                bytes.append(escaped == UInt8(ascii: "n") ? UInt8(ascii: "\n") : escaped)
            }
        }
        return nil
    }
}
