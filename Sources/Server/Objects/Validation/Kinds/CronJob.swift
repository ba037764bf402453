internal import Kubernetes
internal import Wire

enum CronJobRules {
    static let kinds = [
        KindRules(BatchV1.CronJob.self) { job in
            job.generation = .changes()
            job.defaults = [
                defaults(
                    BatchV1.CronJobSpec.self,
                    [
                        "concurrencyPolicy": "Allow", "suspend": false, "successfulJobsHistoryLimit": 3,
                        "failedJobsHistoryLimit": 1,
                    ])
            ]
            job.checks = [
                checks(BatchV1.CronJob.self, .each("spec")),
                checks(
                    BatchV1.CronJobSpec.self, .rule(schedule),
                    .atLeast(0, "startingDeadlineSeconds"), .rule(timeZone),
                    .oneOf("concurrencyPolicy", "Allow", "Forbid", "Replace", isRequired: true),
                    .each("jobTemplate"),
                    .atLeast(
                        0, "successfulJobsHistoryLimit",
                        "failedJobsHistoryLimit")),
                checks(BatchV1.JobTemplateSpec.self, .each("spec"), .rule(template)),
            ]
            job.checkCreate = { job, errors in
                let name = job.metadata.name
                if name.utf8.count > 52 {
                    errors.invalid("metadata.name", name, "must be no more than 52 characters")
                }
            }
            job.warnings = WorkloadWarnings.cronJob
        }
    ]

    @Sendable private static func schedule(_ spec: BatchV1.CronJobSpec, _ errors: inout ErrorCollector) {
        if spec.schedule.isEmpty { return errors.required("schedule") }
        if spec.schedule.contains("TZ") {
            return errors.invalid(
                "schedule", spec.schedule,
                "cannot use TZ or CRON_TZ in schedule, use timeZone field instead")
        }
        if let problem = CronSchedule.problem(in: spec.schedule) {
            errors.invalid("schedule", spec.schedule, problem)
        }
    }

    @Sendable private static func template(_ template: BatchV1.JobTemplateSpec, _ errors: inout ErrorCollector) {
        if let selector = template.spec.selector {
            errors.invalid("spec.selector", JSONValue(selector.value), "`selector` will be auto-generated")
        }
        if template.spec.manualSelector == true {
            errors.notSupported("spec.manualSelector", true, ["nil", "false"])
        }
    }

    @Sendable private static func timeZone(_ spec: BatchV1.CronJobSpec, _ errors: inout ErrorCollector) {
        guard let zone = spec.timeZone else { return }
        if zone.isEmpty {
            errors.invalid("timeZone", zone, "timeZone must be nil or non-empty string")
        } else if zone.lowercased() == "local" {
            errors.invalid(
                "timeZone", zone,
                "timeZone must be an explicit time zone as defined in "
                    + "https://www.iana.org/time-zones")
        } else if !errors.context.isTimeZone(zone) {
            errors.invalid("timeZone", zone, "unknown time zone \(zone)")
        }
    }
}
