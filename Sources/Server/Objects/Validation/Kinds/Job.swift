internal import Kubernetes
internal import Wire

enum JobRules {
    static let kinds = [
        KindRules(BatchV1.Job.self) { job in
            job.traits = .orphansDependents
            job.generation = .changes()
            job.defaults = [
                defaults(BatchV1.Job.self, edits: fill),
                defaults(BatchV1.PodFailurePolicyOnPodConditionsPattern.self, ["status": "True"]),
            ]
            job.checks = JobChecks.tables + [checks(BatchV1.Job.self, .each("spec"), .rule(selector))]
            job.immutableFields = [
                "spec.selector", "spec.completionMode", "spec.podFailurePolicy", "spec.backoffLimitPerIndex",
                "spec.managedBy", "spec.successPolicy",
            ]
            job.prepareForCreate = create
            job.checkCreate = checkCreate
            job.checkUpdate = checkUpdate
            job.checkStatus = JobStatusChecks.check
            job.warnings = WorkloadWarnings.job
            job.warnsIf = WorkloadWarnings.mayApply || .equals("spec.completionMode", "Indexed")
        }
    ]

    private static let fill: [FieldEdit<Void>] = [
        .within(
            "spec",
            [
                .when(.lacks("parallelism"), [.fill("completions", 1), .set("parallelism", 1)]),
                .when(.has("backoffLimitPerIndex"), [.fill("backoffLimit", .value(.int(Int64(Int32.max))))]),
                .fill("backoffLimit", 6), .fill("completionMode", "NonIndexed"), .fill("suspend", false),
                .when(.has("podFailurePolicy"), [.fill("podReplacementPolicy", "Failed")]),
                .fill("podReplacementPolicy", "TerminatingOrFailed"), .fill("manualSelector", false),
            ]),
        .when(
            .has("spec.template.metadata.labels") && .lacks("metadata.labels"),
            [.view { (job: inout BatchV1.Job, _) in job.metadata.labels = job.spec.template.metadata.labels }]),
    ]

    /// A job that does not choose its own selector selects by its UID. Validation rejects other values of these labels.
    @Sendable private static func create(_ job: inout BatchV1.Job, _ context: ValidationContext) {
        if job.spec.manualSelector == true { return }
        job.spec.manualSelector = false
        let uid = job.metadata.uid
        let given = job.spec.template.metadata.tree["labels"]
        var all = given?.asMap ?? ValueMap()
        for (key, value) in labels(name: job.metadata.name, uid: uid) where all[key] == nil {
            all[key] = .string(value)
        }
        // A Job without labels of its own has its template's.
        if context.isSentWithoutLabels, job.metadata.tree["labels"] == given { job.metadata.tree["labels"] = .map(all) }
        job.spec.template.metadata.tree["labels"] = .map(all)
        var selector = job.spec.selector ?? MetaV1.LabelSelector()
        selector.matchLabels.merge(["batch.kubernetes.io/controller-uid": uid]) { given, _ in given }
        job.spec.selector = selector
    }

    private static func labels(name: String, uid: String) -> KeyValuePairs<String, String> {
        [
            "controller-uid": uid, "job-name": name,
            "batch.kubernetes.io/controller-uid": uid, "batch.kubernetes.io/job-name": name,
        ]
    }

    // MARK: Checks

    @Sendable private static func selector(_ job: BatchV1.Job, _ errors: inout ErrorCollector) {
        guard let selector = job.spec.selector else { return errors.required("spec.selector") }
        errors.at("spec.selector") { ObjectRules.check(selector.tree, &$0) }
        if !WorkloadTemplate.selects(selector, job.spec.template) {
            errors.invalid(
                "spec.template.metadata.labels", JSONValue(job.spec.template.metadata.tree["labels"]),
                "`selector` does not match template `labels`")
        }
    }

    /// The selector of a job is the server's, unless it says that it has its own.
    private static func generatedSelector(_ job: BatchV1.Job, _ errors: inout ErrorCollector) {
        guard job.spec.manualSelector != true, let selector = job.spec.selector else { return }
        let given = job.spec.template.metadata.tree["labels"]?.asMap ?? ValueMap()
        var generated = ValueMap()
        for (key, value) in labels(name: job.metadata.name, uid: job.metadata.uid) {
            generated[key] = .string(value)
            guard given[key] != .string(value) else { continue }
            let field = "spec.template.metadata.labels[\(key)]"
            if given[key] == nil {
                errors.required(field, "must be '\(value)'")
            } else {
                errors.invalid(field, JSONValue(job.spec.template.metadata.tree["labels"]), "must be '\(value)'")
            }
        }
        let expected = CoreV1.PodTemplateSpec { $0.metadata.tree["labels"] = .map(generated) }
        if !WorkloadTemplate.selects(selector, expected) {
            errors.invalid("spec.selector", JSONValue(selector.value), "`selector` not auto-generated")
        }
    }

    /// The names of the pods of an indexed job are host names.
    @Sendable private static func checkCreate(_ job: BatchV1.Job, _ errors: inout ErrorCollector) {
        let name = job.metadata.name
        generatedSelector(job, &errors)
        guard job.spec.completionMode == "Indexed", let completions = job.spec.completions, completions > 0
        else { return }
        let last = "\(name)-\(completions - 1)"
        if !Syntax.dnsLabel(last).isEmpty {
            errors.invalid(
                "metadata.name", name,
                "will not able to create pod with invalid DNS label: \(last)")
        }
    }

    /// The completions of an indexed job may follow its parallelism; the pods of one that is suspended and
    /// has none may be placed elsewhere and ask for other amounts.
    @Sendable private static func checkUpdate(
        _ new: BatchV1.Job, _ old: BatchV1.Job, _ subresource: String?, _ errors: inout ErrorCollector
    ) {
        let (now, before) = (new.spec, old.spec)
        if now.completionMode != "Indexed" {
            completions.check(new.tree, old.tree, &errors)
        } else if now.completions != before.completions, now.completions != nil,
            now.completions != now.parallelism
        {
            errors.invalid(
                "spec.completions", JSONValue(now.completions),
                "can only be modified in tandem with spec.parallelism")
        }
        if before.manualSelector == true { generatedSelector(new, &errors) }
        template(now.template, before.template, new, old, &errors)
    }

    private static func template(
        _ new: CoreV1.PodTemplateSpec, _ old: CoreV1.PodTemplateSpec, _ job: BatchV1.Job, _ oldJob: BatchV1.Job,
        _ errors: inout ErrorCollector
    ) {
        if new == old { return }
        let wasSuspended = oldJob.spec.suspend == true
        var template = new
        let isSuspended = oldJob.status.conditions.findTrue("Suspended") != nil
        if wasSuspended, oldJob.status.startTime == nil || isSuspended, oldJob.status.active == 0 {
            template.metadata = old.metadata
            template.spec.nodeSelector = old.spec.nodeSelector
            var affinity = new.spec.affinity ?? CoreV1.Affinity()
            affinity.nodeAffinity = old.spec.affinity?.nodeAffinity
            template.spec.affinity = affinity.tree.isEmpty && old.spec.affinity == nil ? nil : affinity
            template.spec.tolerations = old.spec.tolerations
            template.spec.schedulingGates = old.spec.schedulingGates
            if errors.isOn(.mutableJobResources) {
                keepAmounts(&template.spec.containers, old.spec.containers)
                keepAmounts(&template.spec.initContainers, old.spec.initContainers)
            }
        }
        if template != old {
            errors.invalid("spec.template", InternalValue(new), "field is immutable")
        }
    }

    private static func keepAmounts(_ new: inout [CoreV1.Container], _ old: [CoreV1.Container]) {
        guard new.count == old.count else { return }
        for index in new.indices where new[index].name == old[index].name {
            new[index].resources = old[index].resources
        }
    }

    private static let completions = ImmutableField("spec.completions", of: BatchV1.Job.messageType)
}
