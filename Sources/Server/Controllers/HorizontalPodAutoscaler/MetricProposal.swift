import Kubernetes
import Wire

/// The number of replicas that one metric asks for.
struct MetricProposal: Sendable {
    var replicas: Int
    /// The name of the metric in events and conditions.
    var name: String
    var status: AutoscalingV2.MetricStatus
}

extension ObservedAutoscaler {
    /// - Parameter reading: What the metrics API says about the metric.
    func propose(
        _ metric: AutoscalingV2.MetricSpec, _ reading: MetricsReader.Reading?
    ) throws(MetricError) -> MetricProposal {
        let unknown = MetricError("unknown metric source type \"\(metric.type)\"")
        let reading = reading ?? .failure(unknown)
        if let source = metric.resource { return try propose(source, reading) }
        if let source = metric.containerResource { return try propose(source, reading) }
        if let source = metric.pods { return try propose(source, try reading.get()) }
        if let source = metric.object { return try propose(source, reading) }
        if let source = metric.external { return try propose(source, reading) }
        throw unknown
    }

    // MARK: Resources

    private func propose(
        _ source: AutoscalingV2.ResourceMetricSource, _ reading: MetricsReader.Reading
    ) throws(MetricError) -> MetricProposal {
        let (result, name) = try compare(source.name, nil, source.target, reading)
        return MetricProposal(
            replicas: result.replicas, name: name,
            status: AutoscalingV2.MetricStatus {
                $0.type = "Resource"
                $0.resource = AutoscalingV2.ResourceMetricStatus {
                    $0.name = source.name
                    $0.current = result.status(source.name)
                }
            })
    }

    private func propose(
        _ source: AutoscalingV2.ContainerResourceMetricSource, _ reading: MetricsReader.Reading
    ) throws(MetricError) -> MetricProposal {
        let (result, name) = try compare(source.name, source.container, source.target, reading)
        return MetricProposal(
            replicas: result.replicas, name: name,
            status: AutoscalingV2.MetricStatus {
                $0.type = "ContainerResource"
                $0.containerResource = AutoscalingV2.ContainerResourceMetricStatus {
                    $0.name = source.name
                    $0.container = source.container
                    $0.current = result.status(source.name)
                }
            })
    }

    private func compare(
        _ resource: String, _ container: String?, _ wanted: AutoscalingV2.MetricTarget,
        _ reading: MetricsReader.Reading
    ) throws(MetricError) -> (result: UsageComparison.Result, name: String) {
        let target: UsageComparison.Target
        let (name, measure): (String, String)
        if let average = wanted.averageValue {
            target = .average(average.milliunits)
            (name, measure) = ("\(resource) resource", "usage")
        } else if let utilization = wanted.averageUtilization {
            target = .utilization(utilization)
            let kind = container == nil ? "\(resource) resource" : "\(resource) container resource"
            (name, measure) = ("\(kind) utilization (percentage of request)", "utilization")
        } else {
            throw MetricError(
                "invalid resource metric source: neither an average utilization target nor an average "
                    + "value (usage) target was set")
        }
        do throws(MetricError) {
            return (try compare(resource, container, target, try reading.get()), name)
        } catch {
            throw MetricError("failed to get \(resource) \(measure): \(error)")
        }
    }

    private func compare(
        _ resource: String, _ container: String?, _ target: UsageComparison.Target, _ values: MetricValues
    ) throws(MetricError) -> UsageComparison.Result {
        guard case .pods(let usages, let since) = values else {
            throw MetricError("no metrics returned matched known pods")
        }
        return try UsageComparison(
            resource: resource, container: container, target: target, currentReplicas: current, pods: pods,
            usages: usages, since: since, tolerance: tolerance, now: now, settings: settings
        ).result()
    }

    // MARK: Custom and external metrics

    private func propose(
        _ source: AutoscalingV2.PodsMetricSource, _ values: MetricValues
    ) throws(MetricError) -> MetricProposal {
        let target: SaturatingInt = source.target.averageValue?.milliunits ?? 0
        let result = try compare("", nil, .average(target), values)
        return MetricProposal(
            replicas: result.replicas, name: "pods metric \(source.metric.name)",
            status: AutoscalingV2.MetricStatus {
                $0.type = "Pods"
                $0.pods = AutoscalingV2.PodsMetricStatus {
                    $0.metric = source.metric
                    $0.current.averageValue = Quantity(milli: Int(result.average))
                }
            })
    }

    private func propose(
        _ source: AutoscalingV2.ObjectMetricSource, _ reading: MetricsReader.Reading
    ) throws(MetricError) -> MetricProposal {
        let isAverage = source.target.value == nil || source.target.type == "AverageValue"
        let total: TotalComparison.Result
        do throws(MetricError) {
            total = try compare(
                source.target, isAverage, reading,
                or: "invalid object metric source: neither a value target nor an average value target was set")
        } catch {
            throw isAverage && source.target.averageValue != nil
                ? error.prefixed("failed to get \(source.metric.name) object metric: ") : error
        }
        return MetricProposal(
            replicas: total.replicas,
            name: isAverage
                ? "external metric \(source.metric.name)(\(source.metric.goSelector))"
                : "\(source.describedObject.kind) metric \(source.metric.name)",
            status: AutoscalingV2.MetricStatus {
                $0.type = "Object"
                $0.object = AutoscalingV2.ObjectMetricStatus {
                    $0.describedObject = source.describedObject
                    $0.metric = source.metric
                    $0.current = total.status
                }
            })
    }

    private func propose(
        _ source: AutoscalingV2.ExternalMetricSource, _ reading: MetricsReader.Reading
    ) throws(MetricError) -> MetricProposal {
        let name = source.metric.name
        let isAverage = source.target.averageValue != nil
        let total: TotalComparison.Result
        do throws(MetricError) {
            total = try compare(
                source.target, isAverage, reading,
                or: "invalid external metric source: neither a value target nor an average value target was set")
        } catch {
            if isAverage { throw error.prefixed("failed to get \(name) external metric: ") }
            throw source.target.value == nil ? error : error.prefixed("failed to get external metric \(name): ")
        }
        return MetricProposal(
            replicas: total.replicas, name: "external metric \(name)(\(source.metric.goSelector))",
            status: AutoscalingV2.MetricStatus {
                $0.type = "External"
                $0.external = AutoscalingV2.ExternalMetricStatus {
                    $0.metric = source.metric
                    $0.current = total.status
                }
            })
    }

    private func compare(
        _ target: AutoscalingV2.MetricTarget, _ isAverage: Bool, _ reading: MetricsReader.Reading, or problem: String
    ) throws(MetricError) -> TotalComparison.Result {
        guard let wanted = isAverage ? target.averageValue : target.value else { throw MetricError(problem) }
        guard case .total(let value) = try reading.get() else { throw MetricError(problem) }
        let comparison = TotalComparison(
            value: value, target: wanted.milliunits, isAverage: isAverage, current: current,
            statusReplicas: scale.status.replicas, pods: pods, tolerance: tolerance)
        return try comparison.result()
    }

    private var tolerance: Tolerance {
        let behavior = autoscaler.spec.behavior
        return Tolerance(
            below: behavior?.scaleDown?.tolerance.map(Self.share) ?? settings.tolerance,
            above: behavior?.scaleUp?.tolerance.map(Self.share) ?? settings.tolerance)
    }

    private static func share(_ quantity: Quantity) -> Double { Double(quantity.milliunits) / 1000 }
}

/// The relative deviation from a target that causes no scaling.
struct Tolerance: Hashable, Sendable {
    let below: Double
    let above: Double

    func contains(_ ratio: Double) -> Bool { ratio >= 1 - below && ratio <= 1 + above }
}

extension UsageComparison.Result {
    fileprivate func status(_ resource: String) -> AutoscalingV2.MetricValueStatus {
        AutoscalingV2.MetricValueStatus {
            $0.averageUtilization = utilization
            $0.averageValue = Quantity(
                milli: Int(average), format: resource == "memory" ? .binarySI : .decimalSI)
        }
    }
}
