import Kubernetes
import Validation
import Wire

extension CoreV1.LimitRangeItem {
    /// Kubernetes' message, and the path of the resources that it is about.
    typealias Violation = (field: String, text: String)

    /// Returns how a pod violates this item of a limit range.
    func violations(by pod: CoreV1.Pod) -> [Violation] {
        switch type {
        case "Container":
            violations(pod.spec.containers, at: "containers")
                + violations(pod.spec.initContainers, at: "initContainers")
        case "Pod":
            violations(PodAdmission.total(of: pod.spec, \.requests), PodAdmission.total(of: pod.spec, \.limits)).map {
                ("spec.containers", $0)
            }
        default: []
        }
    }

    /// Returns the violations of a claim. Only its requests are checked.
    func violations(by claim: CoreV1.PersistentVolumeClaim) -> [Violation] {
        guard type == "PersistentVolumeClaim" else { return [] }
        let requests = claim.spec.resources.requests
        let texts: [String] =
            min.inOrder.compactMap { Bounds($0, type, request: requests[$0.key]).belowMinimum }
            + max.inOrder.compactMap { Bounds($0, type, request: requests[$0.key]).requestAboveMaximum }
        return texts.map { ("spec.resources.requests", $0) }
    }

    private func violations(_ containers: [CoreV1.Container], at list: String) -> [Violation] {
        containers.enumerated().flatMap { index, container -> [Violation] in
            violations(container.resources.requests, container.resources.limits).map {
                ("spec.\(list)[\(index)].resources", $0)
            }
        }
    }

    private func violations(_ requests: [String: Quantity], _ limits: [String: Quantity]) -> [String] {
        guard Budget.spend(steps: 10 + requests.count + limits.count),
            Budget.spend(steps: 40 * (min.count + max.count + maxLimitRequestRatio.count))
        else { return [] }
        let bounds = { (bound: (key: String, value: Quantity)) in
            Bounds(bound, type, request: requests[bound.key], limit: limits[bound.key])
        }
        return min.inOrder.compactMap { bounds($0).belowMinimum }
            + max.inOrder.compactMap { bounds($0).aboveMaximum }
            + maxLimitRequestRatio.inOrder.compactMap { bounds($0).aboveRatio }
    }
}

extension [String: Quantity] {
    /// Sorted by name, so that messages are deterministic.
    fileprivate var inOrder: [(key: String, value: Quantity)] { sorted { $0.key.precedes($1.key) } }
}

/// The request and the limit of one resource, with the bounds for it.
private struct Bounds {
    let resource: String
    /// `Container`, `Pod` or `PersistentVolumeClaim`.
    let type: String
    let bound: Quantity
    let request: Quantity?
    let limit: Quantity?

    init(
        _ bound: (key: String, value: Quantity), _ type: String, request: Quantity?,
        limit: Quantity? = nil
    ) {
        (resource, self.bound) = (bound.key, bound.value)
        (self.type, self.request, self.limit) = (type, request, limit)
    }

    var belowMinimum: String? {
        let start = "minimum \(resource) usage per \(type) is \(bound.text)"
        guard let request else { return "\(start).  No request is specified" }
        if value(request) < value(bound) { return "\(start), but request is \(request.text)" }
        if let limit, value(limit) < value(bound) { return "\(start), but limit is \(limit.text)" }
        return nil
    }

    var aboveMaximum: String? {
        let start = "maximum \(resource) usage per \(type) is \(bound.text)"
        guard let limit else { return "\(start).  No limit is specified" }
        if value(limit) > value(bound) { return "\(start), but limit is \(limit.text)" }
        return request == nil ? nil : requestAboveMaximum
    }

    var requestAboveMaximum: String? {
        let start = "maximum \(resource) usage per \(type) is \(bound.text)"
        guard let request else { return "\(start).  No request is specified" }
        return value(request) > value(bound) ? "\(start), but request is \(request.text)" : nil
    }

    var aboveRatio: String? {
        let start = "\(resource) max limit to request ratio per \(type) is \(bound.text), but"
        guard let request, value(request) != 0 else {
            return "\(start) no request is specified or request is 0"
        }
        guard let limit, value(limit) != 0 else { return "\(start) no limit is specified or limit is 0" }
        let ratio = Double(value(limit)) / Double(value(request))
        let isAbove =
            bound.units <= Self.preciseUnitsMax
            ? ratio * 1000 > Double(bound.milliunits) : ratio > Double(bound.units)
        return isAbove ? "\(start) provided ratio is \(Self.sixDecimals(ratio))" : nil
    }

    /// Larger amounts are compared in whole units, smaller ones in thousandths.
    private static let preciseUnitsMax = SaturatingInt.max / 1000

    /// Returns an amount in a unit in which all three values fit.
    private func value(_ quantity: Quantity) -> SaturatingInt {
        let isPrecise = [request, limit, bound].allSatisfy { ($0?.units ?? 0) <= Self.preciseUnitsMax }
        return isPrecise ? quantity.milliunits : quantity.units
    }

    /// Formats a number that is not negative like `%f`.
    private static func sixDecimals(_ number: Double) -> String {
        let whole = number.rounded(.down)
        let millionths = Int128(((number - whole) * 1_000_000).rounded(.toNearestOrEven))
        let total = Int128(whole) * 1_000_000 + millionths
        let digits = String(total % 1_000_000)
        return "\(total / 1_000_000)." + String(repeating: "0", count: 6 - digits.count) + digits
    }
}
