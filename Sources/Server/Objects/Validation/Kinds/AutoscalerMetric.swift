internal import Kubernetes
internal import Wire

/// Checks of what an autoscaler measures.
enum AutoscalerMetric {
    private static let sources = [
        "ContainerResource": "containerResource", "External": "external", "Object": "object",
        "Pods": "pods", "Resource": "resource",
    ]

    static func check(_ metric: AutoscalingV2.MetricSpec, _ errors: inout ErrorCollector) {
        if metric.type.isEmpty {
            errors.required("type", "must specify a metric source type")
        }
        let types = sources.keys.sorted()
        if let problem = content(of: metric) { problem(&errors) }
        guard let expected = sources[metric.type] else {
            // Once as a value, and once for want of a source of that name.
            for _ in 0..<2 { errors.notSupported("type", metric.type, types) }
            return
        }
        let given = metric.tree.type.fields.filter {
            $0.kind == .message && metric.tree[$0.number] != nil
        }
        if !given.contains(where: { $0.name == expected }) {
            errors.required(expected, "must populate information for the given metric source")
        }
        for field in given where field.name != expected {
            errors.forbidden(field.name, "must populate the given metric source only")
        }
    }

    private static func content(
        of metric: AutoscalingV2.MetricSpec
    ) -> ((inout ErrorCollector) -> Void)? {
        if let source = metric.object {
            return {
                $0.at("object") { errors in
                    described(source.describedObject, &errors)
                    identified(source.metric.name, source.target, &errors)
                    if source.target.value == nil, source.target.averageValue == nil {
                        errors.required("target.averageValue", "must set either a target value or averageValue")
                    }
                }
            }
        }
        if let source = metric.external {
            return {
                $0.at("external") { errors in
                    identified(source.metric.name, source.target, &errors)
                    oneAmount(source.target, &errors)
                }
            }
        }
        if let source = metric.pods {
            return {
                $0.at("pods") { errors in
                    identified(source.metric.name, source.target, &errors)
                    if source.target.averageValue == nil {
                        errors.required(
                            "target.averageValue",
                            "must specify a positive target averageValue")
                    }
                }
            }
        }
        if let source = metric.resource {
            return { $0.at("resource") { resource(source.name, source.target, &$0) } }
        }
        if let source = metric.containerResource {
            return {
                $0.at("containerResource") { errors in
                    if !source.name.isEmpty { errors.at("name") { ResourceChecks.containerName(source.name, &$0) } }
                    resource(source.name, source.target, &errors) { errors in
                        if source.container.isEmpty {
                            errors.required("container", "must specify a container")
                        } else {
                            errors.invalid("container", source.container, Syntax.dnsLabel(source.container))
                        }
                    }
                }
            }
        }
        return nil
    }

    private static func identified(
        _ name: String, _ target: AutoscalingV2.MetricTarget, _ errors: inout ErrorCollector
    ) {
        if name.isEmpty {
            errors.required("metric.name", "must specify a metric name")
        } else {
            errors.invalid("metric.name", name, Syntax.pathSegment(name))
        }
        amounts(target, &errors)
    }

    private static func described(
        _ object: AutoscalingV2.CrossVersionObjectReference, _ errors: inout ErrorCollector
    ) {
        errors.at("describedObject") { errors in
            for (field, text) in [("kind", object.kind), ("name", object.name)] {
                if text.isEmpty { errors.required(field) }
                errors.invalid(field, text, Syntax.pathSegment(text))
            }
            errors.invalid(
                "apiVersion", object.apiVersion, AutoscalerRules.problems(object.apiVersion, needsGroup: false))
        }
    }

    private static func oneAmount(_ target: AutoscalingV2.MetricTarget, _ errors: inout ErrorCollector) {
        switch (target.value, target.averageValue) {
        case (nil, nil):
            errors.required("target.averageValue", "must set either a target value for metric or a per-pod target")
        case (.some, .some):
            errors.forbidden("target.value", "may not set both a target value for metric and a per-pod target")
        default: break
        }
    }

    private static func resource(
        _ name: String, _ target: AutoscalingV2.MetricTarget, _ errors: inout ErrorCollector,
        _ container: (inout ErrorCollector) -> Void = { _ in }
    ) {
        if name.isEmpty { errors.required("name", "must specify a resource name") }
        container(&errors)
        amounts(target, &errors)
        switch (target.averageUtilization, target.averageValue) {
        case (nil, nil):
            errors.required(
                "target.averageUtilization",
                "must set either a target raw value or a target utilization")
        case (.some, .some):
            errors.forbidden(
                "target.averageValue",
                "may not set both a target raw value and a target utilization")
        default: break
        }
    }

    private static func amounts(
        _ target: AutoscalingV2.MetricTarget, _ errors: inout ErrorCollector
    ) {
        errors.at("target") { errors in
            if target.type.isEmpty { errors.required("type", "must specify a metric target type") }
            if !["Utilization", "Value", "AverageValue"].contains(target.type) {
                errors.invalid("type", target.type, "must be either Utilization, Value, or AverageValue")
            }
            if let value = target.value, value.sign != 1 {
                errors.invalid("value", value.text, "must be positive")
            }
            if let value = target.averageValue, value.sign != 1 {
                errors.invalid("averageValue", value.text, "must be positive")
            }
            if let usage = target.averageUtilization, usage < 1 {
                errors.invalid("averageUtilization", usage, "must be greater than 0")
            }
        }
    }
}
