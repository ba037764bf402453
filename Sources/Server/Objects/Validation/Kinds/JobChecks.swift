import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of what a job, or the template of a cron job, asks for.
enum JobChecks {
    static let tables: [TypeChecks] = [
        checks(
            BatchV1.JobSpec.self,
            .atLeast(
                0, "parallelism", "completions", "activeDeadlineSeconds", "backoffLimit",
                "ttlSecondsAfterFinished", "backoffLimitPerIndex", "maxFailedIndexes"),
            .rule(manager, if: "maxFailedIndexes", "managedBy"), .oneOf("completionMode", "NonIndexed", "Indexed"),
            .guarded(
                .equals("completionMode", "Indexed") || .has("backoffLimitPerIndex", "maxFailedIndexes"), .rule(indexed)
            ),
            .rule(failurePolicy, if: "podFailurePolicy"), .rule(successPolicy, if: "successPolicy"),
            .guarded(
                .has("podFailurePolicy") || !.equals("podReplacementPolicy", "TerminatingOrFailed"), .rule(replacement)),
            .each("template"), .guarded(!.equals("template.spec.restartPolicy", "Never"), .rule(restartPolicy)))
    ]

    @Sendable private static func manager(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        if spec.maxFailedIndexes != nil, spec.backoffLimitPerIndex == nil {
            errors.required("backoffLimitPerIndex", "when maxFailedIndexes is specified")
        }
        guard let name = spec.managedBy else { return }
        errors.domainPath("managedBy", name)
        if name.utf8.count > 63 { errors.tooLong("managedBy", bytesMax: 63) }
    }

    // MARK: Indexes

    private static let parallelismMax = 100_000
    private static let failedIndexesMax = 100_000
    /// Above so many completions, less may run and fail at a time.
    private static let completionsSoftMax = 100_000
    private static let manyMax = 10_000

    @Sendable private static func indexed(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        let failed = spec.maxFailedIndexes
        guard spec.completionMode == "Indexed" else {
            for (name, value) in [("backoffLimitPerIndex", spec.backoffLimitPerIndex), ("maxFailedIndexes", failed)] {
                if let value { errors.invalid(name, value, "requires indexed completion mode") }
            }
            return
        }
        if spec.completions == nil { errors.required("completions", "when completion mode is Indexed") }
        if let parallelism = spec.parallelism, parallelism > parallelismMax {
            errors.invalid(
                "parallelism", parallelism,
                "must be less than or equal to \(parallelismMax) when completion mode is Indexed")
        }
        if let failed, let completions = spec.completions, failed > completions {
            errors.invalid("maxFailedIndexes", failed, "must be less than or equal to completions")
        }
        if let failed, failed > failedIndexesMax {
            errors.invalid("maxFailedIndexes", failed, "must be less than or equal to \(failedIndexesMax)")
        }
        if let completions = spec.completions, completions > completionsSoftMax, spec.backoffLimitPerIndex != nil {
            many(spec, &errors)
        }
    }

    private static func many(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        if spec.maxFailedIndexes == nil {
            errors.required(
                "maxFailedIndexes",
                "must be specified when completions is above \(completionsSoftMax)")
        }
        for (name, value) in [("parallelism", spec.parallelism), ("maxFailedIndexes", spec.maxFailedIndexes)] {
            guard let value, value > manyMax else { continue }
            errors.invalid(
                name, value,
                "must be less than or equal to \(manyMax) when completions are above "
                    + "\(completionsSoftMax) and used with backoff limit per index")
        }
    }

    // MARK: Failure

    private static let (rulesMax, conditionsMax, exitCodesMax) = (20, 20, 255)

    @Sendable private static func failurePolicy(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        guard let rules = spec.podFailurePolicy?.rules else { return }
        let containers = Set((spec.template.spec.containers + spec.template.spec.initContainers).map(\.name))
        errors.at("podFailurePolicy") { errors in
            if rules.count > rulesMax { errors.tooMany("rules", count: rules.count, countMax: rulesMax) }
            errors.each("rules", of: rules) { errors, rule in
                if rule.action == "FailIndex" {
                    if spec.backoffLimitPerIndex == nil {
                        errors.invalid("action", rule.action, "requires the backoffLimitPerIndex to be set")
                    }
                } else {
                    errors.choice("action", rule.action, ["Count", "FailIndex", "FailJob", "Ignore"])
                }
                if let codes = rule.onExitCodes {
                    errors.at("onExitCodes") { exitCodes(codes, containers, &$0) }
                }
                conditions(rule.onPodConditions, &errors)
                switch (rule.onExitCodes != nil, !rule.onPodConditions.isEmpty) {
                case (true, true):
                    errors.invalid(
                        nil, Omitted(),
                        "specifying both OnExitCodes and OnPodConditions is not supported")
                case (false, false):
                    errors.invalid(
                        nil, Omitted(),
                        "specifying one of OnExitCodes and OnPodConditions is required")
                default: break
                }
            }
        }
    }

    private static func conditions(
        _ patterns: [BatchV1.PodFailurePolicyOnPodConditionsPattern], _ errors: inout ErrorCollector
    ) {
        if patterns.count > conditionsMax {
            errors.tooMany("onPodConditions", count: patterns.count, countMax: conditionsMax)
        }
        errors.each("onPodConditions", of: patterns) { errors, pattern in
            errors.invalid("type", pattern.type, Syntax.qualifiedName(pattern.type))
            errors.choice("status", pattern.status, ["False", "True", "Unknown"])
        }
    }

    private static func exitCodes(
        _ requirement: BatchV1.PodFailurePolicyOnExitCodesRequirement, _ containers: Set<String>,
        _ errors: inout ErrorCollector
    ) {
        errors.choice("operator", requirement.operator, ["In", "NotIn"])
        if let name = requirement.containerName, !containers.contains(name) {
            errors.invalid(
                "containerName", name,
                "must be one of the container or initContainer names in the pod template")
        }
        let values = requirement.values
        let shown = JSONValue(values.value)
        if values.isEmpty { errors.invalid("values", shown, "at least one value is required") }
        if values.count > exitCodesMax {
            errors.tooMany("values", count: values.count, countMax: exitCodesMax)
        }
        var seen: Set<Int> = []
        errors.each("values", of: values) { errors, value in
            if requirement.operator == "In", value == 0 {
                errors.invalid(nil, value, "must not be 0 for the In operator")
            }
            if !seen.insert(value).inserted { errors.duplicate(nil, value) }
        }
        if values != values.sorted() { errors.invalid("values", shown, "must be ordered") }
    }

    // MARK: Success

    private static let indexesBytesMax = 64 * 1024

    @Sendable private static func successPolicy(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        guard let policy = spec.successPolicy else { return }
        guard spec.completionMode == "Indexed" else {
            return errors.invalid("successPolicy", InternalValue(policy), "requires indexed completion mode")
        }
        guard let completions = spec.completions else { return }
        let rules = policy.rules
        errors.at("successPolicy") { errors in
            if rules.isEmpty {
                errors.required(
                    "rules",
                    "at least one rules must be specified when the successPolicy is specified")
            }
            if rules.count > rulesMax { errors.tooMany("rules", count: rules.count, countMax: rulesMax) }
            errors.each("rules", of: rules) { successRule($1, completions, &$0) }
        }
    }

    private static func successRule(
        _ rule: BatchV1.SuccessPolicyRule, _ completions: Int, _ errors: inout ErrorCollector
    ) {
        if rule.succeededCount == nil, rule.succeededIndexes == nil {
            errors.required(nil, "at least one of succeededCount or succeededIndexes must be specified")
        }
        var indexCount = 0
        if let text = rule.succeededIndexes {
            if text.utf8.count > indexesBytesMax {
                errors.tooLong("succeededIndexes", bytesMax: indexesBytesMax)
            }
            do throws(JobIndexes.Problem) {
                indexCount = try JobIndexes(text, completions: completions).count
            } catch {
                errors.invalid("succeededIndexes", text, "error parsing succeededIndexes: \(error.text)")
            }
        }
        guard let count = rule.succeededCount else { return }
        errors.atLeast(0, "succeededCount", count)
        if count > completions {
            errors.invalid(
                "succeededCount", count,
                "must be less than or equal to \(completions) (the number of specified completions)")
        }
        if rule.succeededIndexes != nil, count > indexCount {
            errors.invalid(
                "succeededCount", count,
                "must be less than or equal to \(indexCount) (the number of "
                    + "indexes in the specified succeededIndexes field)")
        }
    }

    // MARK: Pods

    @Sendable private static func replacement(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        guard let policy = spec.podReplacementPolicy else { return }
        let supported =
            spec.podFailurePolicy == nil
            ? ["Failed", "TerminatingOrFailed"] : ["Failed"]
        errors.oneOf(supported, "podReplacementPolicy", policy)
    }

    @Sendable private static func restartPolicy(_ spec: BatchV1.JobSpec, _ errors: inout ErrorCollector) {
        let policy = spec.template.spec.restartPolicy
        switch policy {
        case "Always", "":
            errors.required(
                "template.spec.restartPolicy",
                #"valid values: "OnFailure", "Never""#)
        case "OnFailure" where spec.podFailurePolicy != nil:
            errors.invalid(
                "template.spec.restartPolicy", policy,
                #"only "Never" is supported when podFailurePolicy is specified"#)
        case "OnFailure", "Never": break
        default:
            errors.notSupported("template.spec.restartPolicy", policy, ["OnFailure", "Never"])
        }
    }
}

extension ErrorCollector {
    /// One of some values; if there is none, Kubernetes names them.
    fileprivate mutating func choice(_ field: String, _ value: String, _ supported: [String]) {
        if value.isEmpty {
            required(field, "valid values: [\(supported.map(\.goQuoted).joined(separator: " "))]")
        } else {
            oneOf(supported, field, value)
        }
    }
}
