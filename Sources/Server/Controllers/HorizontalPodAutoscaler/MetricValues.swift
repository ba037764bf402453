import Kubernetes
import Wire

/// What a metrics API says about one metric of an autoscaler, in thousandths.
enum MetricValues: Hashable, Sendable {
    /// By the names of pods. For the usage of resources also when each measurement began.
    case pods([String: SaturatingInt], since: [String: Timestamp] = [:])
    /// That of an object, or the sum of an external metric's values.
    case total(SaturatingInt)
}

// The responses of metrics APIs. They are JSON: servers other than this one define their kinds.
extension MetricValues {
    /// The usage of a resource from a PodMetricsList of metrics.k8s.io.
    ///
    /// - Parameter container: Nil for all containers of a pod. A pod is left out if one of them has no value.
    static func usage(of resource: String, container: String?, in list: Value) throws(MetricError) -> MetricValues {
        var values: [String: SaturatingInt] = [:]
        var since: [String: Timestamp] = [:]
        for pod in list.items("items") {
            let all = pod.items("containers")
            let wanted = all.filter { container == nil || $0.text("name") == container }
            let usage = try wanted.map { (one) throws(MetricError) in
                try one.field("usage").field(resource).milliunits()
            }
            .compactMap(\.self)
            guard !usage.isEmpty, usage.count == wanted.count else { continue }
            let name = pod.field("metadata").text("name") ?? ""
            values[name] = usage.reduce(0, +)
            since[name] = pod.beginOfMeasurement
        }
        return .pods(values, since: since)
    }

    /// The values of a MetricValueList of custom.metrics.k8s.io, by the objects that they describe.
    static func described(in list: Value) throws(MetricError) -> MetricValues {
        var values: [String: SaturatingInt] = [:]
        for item in list.items("items") {
            values[item.field("describedObject").text("name") ?? ""] = try item.field("value").milliunits()
        }
        return .pods(values)
    }

    /// The sum of an ExternalMetricValueList of external.metrics.k8s.io.
    ///
    /// - Parameter isAverage: Whether the target is an average. As in Kubernetes, a sum that becomes negative then counts
    ///   as an overflow.
    static func external(in list: Value, isAverage: Bool) throws(MetricError) -> MetricValues {
        var sum: SaturatingInt = 0
        for value in try list.items("items").map({ (item) throws(MetricError) in try item.field("value").milliunits() })
        {
            sum += value ?? 0
            if sum == .max || isAverage && sum < 0 { return .total(.max) }
        }
        return .total(sum)
    }
}

extension Value {
    /// A quantity in thousandths, which JSON may have as a string or a number; nil if it is absent.
    fileprivate func milliunits() throws(MetricError) -> SaturatingInt? {
        guard self != .null else { return nil }
        let text: String = asString ?? String(decoding: json, as: UTF8.self)
        do throws(QuantityError) { return try Quantity(parsing: text).milliunits } catch {
            throw MetricError("unable to decode a value of the metrics API: \(error)")
        }
    }

    /// The time of a PodMetrics minus its window; nil if one of them is missing or invalid.
    fileprivate var beginOfMeasurement: Timestamp? {
        do {
            let end = try Timestamp(parsing: text("timestamp") ?? "")
            return end - (try GoDuration(parsing: text("window") ?? "").duration)
        } catch { return nil }
    }
}
