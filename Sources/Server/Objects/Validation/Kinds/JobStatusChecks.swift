import APIErrors
internal import Kubernetes
internal import Wire

/// Checks of what a controller writes into a job's status. What has not changed is not looked at again.
struct JobStatusChecks {
    private let spec: BatchV1.JobSpec
    private let new: BatchV1.JobStatus
    private let old: BatchV1.JobStatus

    static func check(_ new: BatchV1.Job, _ old: BatchV1.Job, _ errors: inout ErrorCollector) {
        let checks = JobStatusChecks(spec: new.spec, new: new.status, old: old.status)
        errors.at("status") { errors in
            checks.numbers(&errors)
            checks.conditions(&errors)
            checks.times(&errors)
            checks.pods(&errors)
            checks.indexes(&errors)
        }
    }

    private static func isTrue(_ type: String, _ status: BatchV1.JobStatus) -> Bool {
        status.conditions.findTrue(type) != nil
    }
    private func isTrue(_ type: String) -> Bool { Self.isTrue(type, new) }
    private func hasChanged(_ types: String...) -> Bool {
        types.contains { Self.isTrue($0, new) != Self.isTrue($0, old) }
    }
    private var isFinished: Bool { isTrue("Complete") || isTrue("Failed") }
    private var endHasChanged: Bool {
        isFinished != (Self.isTrue("Complete", old) || Self.isTrue("Failed", old))
    }

    private func numbers(_ errors: inout ErrorCollector) {
        for (name, value) in [
            ("active", new.active), ("succeeded", new.succeeded), ("failed", new.failed),
            ("ready", new.ready), ("terminating", new.terminating),
        ] {
            errors.atLeast(0, name, value)
        }
        if new.failed < old.failed { errors.invalid("failed", new.failed, "cannot decrease the failed counter") }
        let mayShrink = spec.completionMode == "Indexed" && spec.completions == spec.parallelism
        if new.succeeded < old.succeeded, !mayShrink {
            errors.invalid("succeeded", new.succeeded, "cannot decrease the succeeded counter")
        }
    }

    // MARK: Conditions

    /// Pairs that exclude each other, and pairs of which one needs the other.
    private func conditions(_ errors: inout ErrorCollector) {
        func report(_ text: String) { errors.invalid("conditions", Omitted(), text) }
        for (one, other) in [("Complete", "Failed"), ("Complete", "FailureTarget")]
        where isTrue(one) && isTrue(other) && hasChanged(one, other) {
            report("cannot set \(one)=True and \(other)=true conditions")
        }
        if isTrue("Failed"), !isTrue("FailureTarget"), hasChanged("Failed") || new.failedIndexes != old.failedIndexes {
            report("cannot set Failed=True condition without the FailureTarget=true condition")
        }
        if isTrue("Complete"), !isTrue("SuccessCriteriaMet"), hasChanged("Complete", "SuccessCriteriaMet") {
            report("cannot set Complete=True condition without the SuccessCriteriaMet=true condition")
        }
        for other in ["Failed", "FailureTarget"] where isTrue("SuccessCriteriaMet") && isTrue(other) {
            report("cannot set SuccessCriteriaMet=True and \(other)=true conditions")
        }
        if spec.successPolicy != nil, isTrue("Complete"), !isTrue("SuccessCriteriaMet") {
            report("cannot set Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True")
        }
        for type in ["Failed", "Complete", "FailureTarget"] where Self.isTrue(type, old) && !isTrue(type) {
            report("cannot disable the terminal \(type)=True condition")
        }
        if hasChanged("SuccessCriteriaMet") {
            if !isTrue("SuccessCriteriaMet") {
                report("cannot disable the SuccessCriteriaMet=True condition")
            } else if Self.isTrue("Complete", old) {
                report("cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions")
            }
        }
    }

    // MARK: Times

    private func times(_ errors: inout ErrorCollector) {
        let startHasChanged = new.startTime != old.startTime
        let completionHasChanged = new.completionTime != old.completionTime
        if hasChanged("Complete") || completionHasChanged {
            if new.completionTime != nil, !isTrue("Complete") {
                errors.invalid(
                    "completionTime", JSONValue(new.completionTime),
                    "cannot set completionTime when there is no Complete=True condition")
            }
            if new.completionTime == nil, isTrue("Complete") {
                errors.required("completionTime", "completionTime is required for Complete jobs")
            }
        }
        if startHasChanged || completionHasChanged, let start = new.startTime, let end = new.completionTime,
            end < start
        {
            errors.invalid("completionTime", JSONValue(new.completionTime), "must be equal to or after `startTime`")
        }
        let asksForNothing = spec.suspend == true && spec.completions == 0
        if endHasChanged || startHasChanged, !asksForNothing, new.startTime == nil, isFinished {
            errors.required("startTime", "startTime is required for finished job")
        }
        if completionHasChanged, new.completionTime != nil, old.completionTime != nil {
            errors.invalid("completionTime", JSONValue(new.completionTime), "field is immutable")
        }
        let isResuming =
            Self.isTrue("Suspended", old)
            && new.conditions.contains { $0.type == "Suspended" && $0.status == "False" }
        if startHasChanged, !isResuming, old.startTime != nil, spec.suspend != true {
            errors.invalid("startTime", JSONValue(new.startTime), "field is immutable for unsuspended job once set")
        }
    }

    // MARK: Pods

    private func pods(_ errors: inout ErrorCollector) {
        if endHasChanged || new.active != old.active, new.active > 0, isFinished {
            errors.invalid("active", new.active, "active>0 is invalid for finished job")
        }
        if endHasChanged || new.terminating != old.terminating, let count = new.terminating, count > 0, isFinished {
            errors.invalid("terminating", count, "terminating>0 is invalid for finished job")
        }
        if new.ready != old.ready || new.active != old.active, let ready = new.ready, ready > new.active {
            errors.invalid("ready", ready, "cannot set more ready pods than active")
        }
        guard let uncounted = new.uncountedTerminatedPods else { return }
        var seen: TextSet = []
        for (field, names) in [("succeeded", uncounted.succeeded), ("failed", uncounted.failed)] {
            errors.each("uncountedTerminatedPods.\(field)", of: names) { errors, name in
                if name.isEmpty {
                    errors.invalid(nil, name, "must not be empty")
                } else if !seen.insert(name).inserted {
                    errors.duplicate(nil, name)
                }
            }
        }
        if endHasChanged || uncounted != old.uncountedTerminatedPods, isFinished, !seen.isEmpty {
            errors.invalid("uncountedTerminatedPods", JSONValue(uncounted), "must be empty for finished job")
        }
    }

    // MARK: Indexes

    private func indexes(_ errors: inout ErrorCollector) {
        let completedHasChanged = new.completedIndexes != old.completedIndexes
        let failedHasChanged = new.failedIndexes != old.failedIndexes
        guard completedHasChanged || failedHasChanged else { return }
        let completed = parse("completedIndexes", new.completedIndexes, reports: completedHasChanged, &errors)
        if completedHasChanged, !new.completedIndexes.isEmpty, spec.completionMode != "Indexed" {
            errors.invalid(
                "completedIndexes", new.completedIndexes,
                "cannot set non-empty completedIndexes when non-indexed completion mode")
        }
        guard let text = new.failedIndexes else { return }
        if failedHasChanged, spec.backoffLimitPerIndex == nil {
            errors.invalid(
                "failedIndexes", text,
                "cannot set non-null failedIndexes when backoffLimitPerIndex is null")
        }
        let reports = failedHasChanged && spec.backoffLimitPerIndex != nil
        let failed = parse("failedIndexes", text, reports: reports, &errors)
        if let completed, let failed, let index = completed.firstCommon(with: failed) {
            errors.invalid("failedIndexes", text, "failedIndexes and completedIndexes overlap at index: \(index)")
        }
    }

    private func parse(
        _ field: String, _ text: String, reports: Bool, _ errors: inout ErrorCollector
    ) -> JobIndexes? {
        guard let completions = spec.completions else { return nil }
        do throws(JobIndexes.Problem) {
            return try JobIndexes(text, completions: completions)
        } catch {
            if reports { errors.invalid(field, text, "error parsing \(field): \(error.text)") }
            return nil
        }
    }
}
