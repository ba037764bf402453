internal import Kubernetes
internal import Wire

/// Checks of the selector and the pod template that workload kinds share.
enum WorkloadTemplate {
    static func selector(
        _ selector: MetaV1.LabelSelector?, _ spec: Message, of kind: String, _ errors: inout ErrorCollector
    ) {
        guard let selector else { return errors.required("selector") }
        errors.at("selector") { ObjectRules.check(selector.tree, &$0) }
        if selector.tree.isEmpty {
            errors.invalid(
                "selector", JSONValue(selector.value),
                "empty selector is invalid for \(kind)")
        }
    }

    static func template(
        _ template: CoreV1.PodTemplateSpec, _ selector: MetaV1.LabelSelector?, _ kind: String,
        claims: [String] = [], _ errors: inout ErrorCollector
    ) {
        errors.at("template") { errors in
            if !selects(selector, template) {
                errors.invalid(
                    "metadata.labels", JSONValue(template.metadata.tree["labels"]),
                    "`selector` does not match template `labels`")
            }
            errors.pod.claimTemplates = Set(claims)
            ObjectRules.check(template.tree, &errors)
            errors.pod.claimTemplates = []
            let policy = template.spec.restartPolicy
            if policy != "Always" {
                errors.notSupported("spec.restartPolicy", policy, ["Always"])
            }
            if template.spec.activeDeadlineSeconds != nil {
                errors.forbidden(
                    "spec.activeDeadlineSeconds",
                    "activeDeadlineSeconds in \(kind) is not Supported")
            }
        }
    }

    /// No selector selects nothing, and neither does one that has been refused already.
    static func selects(
        _ selector: MetaV1.LabelSelector?, _ template: CoreV1.PodTemplateSpec
    ) -> Bool {
        do throws(SelectorError) {
            return try LabelSelector(object: selector?.tree).matches(template.metadata.tree)
        } catch { return false }
    }
}
