internal import Kubernetes
internal import Wire

enum LimitRangeRules {
    static let kinds = [
        KindRules(CoreV1.LimitRange.self) { range in
            range.traits = .createdByUpdate
            range.defaults = [
                defaults(CoreV1.LimitRangeItem.self, then: limitRangeItem)
            ]
            range.checks = [
                checks(CoreV1.LimitRange.self, .each("spec")),
                checks(CoreV1.LimitRangeSpec.self, .rule(limits)),
            ]
        }
    ]

    /// What is not given follows from what is: the default from the maximum, the request from both.
    @Sendable private static func limitRangeItem(_ item: inout CoreV1.LimitRangeItem) {
        guard item.type == "Container" else { return }
        item.default = item.default.merging(item.max) { own, _ in own }
        item.defaultRequest = item.defaultRequest.merging(item.default) { own, _ in own }.merging(item.min) { own, _ in
            own
        }
    }

    @Sendable private static func limits(
        _ spec: CoreV1.LimitRangeSpec, _ errors: inout ErrorCollector
    ) {
        var types: Set<String> = []
        errors.each("limits", of: spec.limits) { errors, item in
            let problems = Syntax.qualifiedName(item.type)
            errors.invalid("type", item.type, problems)
            if problems.isEmpty, !item.type.contains("/"),
                !["Pod", "Container", "PersistentVolumeClaim"].contains(item.type)
            {
                errors.invalid("type", item.type, "must be a standard limit type or fully qualified")
            }
            if !types.insert(item.type).inserted { errors.duplicate("type", item.type) }
            limit(item, &errors)
        }
    }

    private static func names(
        _ field: String, _ amounts: [String: Quantity], _ type: String, _ errors: inout ErrorCollector
    ) {
        for name in amounts.keys.sorted(by: { $0.precedes($1) }) {
            errors.at("\(field)[\(name)]") { errors in
                ResourceChecks.resourceName(name, &errors)
                if type == "Pod" || type == "Container" { ResourceChecks.containerName(name, &errors) }
            }
        }
    }

    private static func limit(_ item: CoreV1.LimitRangeItem, _ errors: inout ErrorCollector) {
        names("max", item.max, item.type, &errors)
        names("min", item.min, item.type, &errors)
        if item.type == "Pod" {
            for (name, amounts) in [
                ("default", item.default),
                ("defaultRequest", item.defaultRequest),
            ]
            where !amounts.isEmpty {
                errors.forbidden(name, "may not be specified when `type` is 'Pod'")
            }
        } else {
            names("default", item.default, item.type, &errors)
            names("defaultRequest", item.defaultRequest, item.type, &errors)
        }
        if item.type == "PersistentVolumeClaim", item.min["storage"] == nil,
            item.max["storage"] == nil
        {
            errors.required(
                "limits",
                "either minimum or maximum storage value is required, "
                    + "but neither was provided")
        }
        names("maxLimitRequestRatio", item.maxLimitRequestRatio, item.type, &errors)
        let all = Set(item.max.keys).union(item.min.keys).union(item.default.keys)
            .union(item.defaultRequest.keys).union(item.maxLimitRequestRatio.keys)
        let amounts = (item.min, item.max, item.default, item.defaultRequest, item.maxLimitRequestRatio)
        for name in all.sorted(by: { $0.precedes($1) }) { order(of: name, amounts, &errors) }
    }

    /// The decoded maps of an item.
    private typealias Amounts = (
        min: [String: Quantity], max: [String: Quantity], default: [String: Quantity],
        defaultRequest: [String: Quantity], maxLimitRequestRatio: [String: Quantity]
    )

    /// Minimum, request, default and maximum must stand in this order.
    private static func order(
        of name: String, _ item: Amounts, _ errors: inout ErrorCollector
    ) {
        let (least, most) = (item.min[name], item.max[name])
        let (request, standard) = (item.defaultRequest[name], item.default[name])
        func check(
            _ low: (String, Quantity?), _ high: (String, Quantity?), _ field: String,
            _ shown: Quantity?
        ) {
            guard let a = low.1, let b = high.1, let shown, a.compare(b) > 0 else { return }
            errors.invalid(
                "\(field)[\(name)]", shown.text,
                "\(low.0) value \(a.text) is greater than \(high.0) value \(b.text)")
        }
        check(("min", least), ("max", most), "min", least)
        check(("min", least), ("default request", request), "defaultRequest", request)
        check(("default request", request), ("max", most), "defaultRequest", request)
        check(("default request", request), ("default limit", standard), "defaultRequest", request)
        check(("min", least), ("default", standard), "default", least)
        check(("default", standard), ("max", most), "default", most)
        if let ratio = item.maxLimitRequestRatio[name] {
            if ratio.compare(Quantity(1)) < 0 {
                errors.invalid(
                    "maxLimitRequestRatio[\(name)]", ratio.text,
                    "ratio \(ratio.text) is less than 1")
            }
            if let least, let most, !least.isZero { within(most, least, ratio, name, &errors) }
        }
        let isExact = name.hasPrefix("hugepages-") || name.contains("/") && !name.contains("kubernetes.io/")
        if isExact, let standard, let request, standard.compare(request) != 0 {
            errors.invalid(
                "defaultRequest[\(name)]", request.text,
                "default value \(standard.text) must equal to "
                    + "defaultRequest value \(request.text) in \(name)")
        }
    }

    /// A ratio above that of maximum and minimum could never be reached.
    private static func within(
        _ most: Quantity, _ least: Quantity, _ ratio: Quantity, _ name: String, _ errors: inout ErrorCollector
    ) {
        let limit = Double(most.milliunits) / Double(least.milliunits)
        guard Double(ratio.milliunits) / 1000 > limit else { return }
        let millionths = Int128((limit * 1_000_000).rounded())
        let fraction = String(millionths.magnitude % 1_000_000)
        let whole = "\(limit < 0 ? "-" : "")\(millionths.magnitude / 1_000_000)"
        let shown = "\(whole)." + String(repeating: "0", count: 6 - fraction.count) + fraction
        errors.invalid(
            "maxLimitRequestRatio[\(name)]", ratio.text,
            "ratio \(ratio.text) is greater than max/min = \(shown)")
    }
}
