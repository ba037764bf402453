import APIClient
import APIErrors
import Encodings
import Kubernetes
import Wire

/// Reads the metrics of one autoscaler from the APIs that metrics servers register.
struct MetricsReader: Sendable {
    let client: any APIClient
    let kinds: ServedKinds
    let namespace: String
    /// Selects the pods of the scale target.
    let selector: String

    typealias Reading = Result<MetricValues, MetricError>

    func read(_ metric: AutoscalingV2.MetricSpec) async -> Reading {
        do throws(MetricError) {
            if let source = metric.resource { return .success(try await usage(of: source.name, container: nil)) }
            if let source = metric.containerResource {
                return .success(try await usage(of: source.name, container: source.container))
            }
            if let source = metric.pods { return .success(try await pods(source.metric)) }
            if let source = metric.object { return .success(try await object(source)) }
            if let source = metric.external { return .success(try await external(source)) }
            throw MetricError("unknown metric source type \"\(metric.type)\"")
        } catch {
            return .failure(error)
        }
    }

    private func usage(of resource: String, container: String?) async throws(MetricError) -> MetricValues {
        let path = "/apis/metrics.k8s.io/v1beta1/namespaces/\(namespace)/pods"
        do throws(MetricError) {
            let list = try await list(path, [("labelSelector", selector)], of: "resource")
            return try .usage(of: resource, container: container, in: list)
        } catch { throw MetricError("unable to get metrics for resource \(resource): \(error)") }
    }

    private func pods(_ metric: AutoscalingV2.MetricIdentifier) async throws(MetricError) -> MetricValues {
        do throws(MetricError) {
            let query = [("labelSelector", selector), ("metricLabelSelector", try metric.selectorText)]
            let path = try await customPath("namespaces/\(namespace)/pods/*/\(metric.name)")
            return try .described(in: await list(path, query, of: "custom"))
        } catch { throw MetricError("unable to get metric \(metric.name): \(error)") }
    }

    private func object(_ source: AutoscalingV2.ObjectMetricSource) async throws(MetricError) -> MetricValues {
        let described = source.describedObject
        do throws(MetricError) {
            var place = "metrics"
            if described.kind != "Namespace" || !described.group.isEmpty {
                guard let type = described.type(in: kinds), let resource = type.resource else {
                    throw MetricError("unable to map kind \(described.kind) to resource")
                }
                place = "\(resource.name)\(type.group.isEmpty ? "" : ".\(type.group)")/\(described.name)"
            }
            let path = try await customPath("namespaces/\(namespace)/\(place)/\(source.metric.name)")
            let found = try await list(path, [("metricLabelSelector", try source.metric.selectorText)], of: "custom")
            guard found.items("items").count == 1, case .pods(let values, _) = try MetricValues.described(in: found),
                let value = values.first?.value
            else {
                throw MetricError(
                    "unable to fetch metrics from custom metrics API: the custom metrics API server returned "
                        + "\(found.items("items").count) results when we asked for exactly one")
            }
            return .total(value)
        } catch {
            // Kubernetes has the parts of this message in the same order.
            throw MetricError(
                "unable to get metric \(source.metric.name): \(described.kind) on \(namespace) "
                    + "\(described.name)/\(error)")
        }
    }

    private func external(_ source: AutoscalingV2.ExternalMetricSource) async throws(MetricError) -> MetricValues {
        let metric: AutoscalingV2.MetricIdentifier = source.metric
        let path = "/apis/external.metrics.k8s.io/v1beta1/namespaces/\(namespace)/\(metric.name)"
        do throws(MetricError) {
            let query = [("labelSelector", try metric.selectorText)]
            let values: Value = try await list(path, query, of: "external")
            return try .external(in: values, isAverage: source.target.averageValue != nil)
        } catch {
            throw MetricError(
                "unable to get external metric \(namespace)/\(metric.name)/\(metric.goSelector): \(error)")
        }
    }

    /// Returns a path in the version of custom.metrics.k8s.io that its server prefers.
    private func customPath(_ rest: String) async throws(MetricError) -> String {
        let group: Value
        do throws(APIError) { group = try await client.read("/apis/custom.metrics.k8s.io") } catch {
            let reason =
                error.isNotFound ? "no custom metrics API (custom.metrics.k8s.io) registered" : error.message
            throw MetricError("unable to fetch metrics from custom metrics API: \(reason)")
        }
        let known = ["custom.metrics.k8s.io/v1beta2", "custom.metrics.k8s.io/v1beta1"]
        let served = [group.field("preferredVersion")] + group.items("versions")
        guard let version = served.compactMap({ $0.text("groupVersion") }).first(where: known.contains) else {
            throw MetricError(
                "unable to fetch metrics from custom metrics API: no known available metric versions found")
        }
        return "/apis/\(version)/\(rest)"
    }

    /// Returns a list that is not empty.
    private func list(
        _ path: String, _ query: [(name: String, value: String)], of api: String
    ) async throws(MetricError) -> Value {
        let parameters = query.filter { !$0.value.isEmpty }
            .map { "\($0.name)=\(PercentEncoding.encode($0.value))" }.joined(separator: "&")
        let list: Value
        do throws(APIError) {
            list = try await client.read(parameters.isEmpty ? path : "\(path)?\(parameters)")
        } catch { throw MetricError("unable to fetch metrics from \(api) metrics API: \(error.message)") }
        if list.items("items").isEmpty { throw MetricError("no metrics returned from \(api) metrics API") }
        return list
    }
}

extension AutoscalingV2.MetricIdentifier {
    /// The metric's own selector for a query; empty if there is none.
    fileprivate var selectorText: String {
        get throws(MetricError) {
            guard let selector else { return "" }
            do throws(SelectorError) { return try LabelSelector(object: selector.tree).description } catch {
                throw MetricError("\(error)")
            }
        }
    }

    /// The selector as Go prints it in Kubernetes' messages.
    var goSelector: String {
        guard let selector else { return "nil" }
        let labels = selector.matchLabels.sorted { $0.key < $1.key }
            .map { "\($0.key): \($0.value)," }.joined(separator: " ")
        let expressions = selector.matchExpressions.map { one in
            "LabelSelectorRequirement{Key:\(one.key),Operator:\(one.operator),"
                + "Values:[\(one.values.joined(separator: " "))],},"
        }.joined()
        return "&LabelSelector{MatchLabels:map[string]string{\(labels)},"
            + "MatchExpressions:[]LabelSelectorRequirement{\(expressions)},}"
    }
}
