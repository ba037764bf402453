public import Monitoring

extension FlowController {
    /// The metrics with Kubernetes' names and labels.
    ///
    /// - Source: k8s.io/apiserver/pkg/util/flowcontrol/metrics/metrics.go. Those that are hidden in v1.36 are left out.
    public var families: [MetricFamily] {
        let (levels, fairFraction) = current
        let reports = levels.map { LevelReport($0) }
        return LevelReport.families(reports) + SchemaReport.families(reports.flatMap(\.schemas)) + [
            Self.family(
                "seat_fair_frac", "Fraction of its target seats that a priority level gets, within its limits.",
                [MetricFamily.Sample([], .number(fairFraction))]),
            Self.family(
                "read_vs_write_current_requests", "Reads and writes as a fraction of their limit, weighted by time.",
                [("executing", gauges.executing), ("waiting", gauges.waiting)].flatMap { phase, pair in
                    [("mutating", pair.changing), ("readOnly", pair.reading)].map { kind, gauge in
                        MetricFamily.Sample(
                            [("phase", phase), ("request_kind", kind)], .histogram(gauge.current.histogram))
                    }
                }),
        ]
    }

    private static let histograms: Set<String> = [
        "demand_seats", "priority_level_request_utilization", "priority_level_seat_utilization",
        "read_vs_write_current_requests", "request_execution_seconds", "request_queue_length_after_enqueue",
        "request_wait_duration_seconds", "watch_count_samples", "work_estimated_seats",
    ]

    fileprivate static func family(_ name: String, _ help: String, _ samples: [MetricFamily.Sample]) -> MetricFamily {
        let scalar: MetricFamily.Kind = name.hasSuffix("_total") ? .counter : .gauge
        let kind: MetricFamily.Kind = histograms.contains(name) ? .histogram : scalar
        return MetricFamily("apiserver_flowcontrol_\(name)", kind, help, samples)
    }
}

/// A priority level at one moment.
private struct LevelReport {
    let level: FlowController.Level
    let queues: FairQueues

    init(_ level: FlowController.Level) { (self.level, queues) = (level, level.gate.queues) }

    private var name: String { level.settings.name }

    var schemas: [SchemaReport] {
        queues.statistics.filter(\.isUsed).map {
            SchemaReport(level: name, isExempt: level.settings.isExempt, statistics: $0)
        }
    }

    private static let numbers: [(name: String, help: String, value: @Sendable (LevelReport) -> MetricFamily.Value)] = [
        ("nominal_limit_seats", "Seats of a level without borrowing.", { .integer(Int64($0.level.bounds.nominal)) }),
        ("lower_limit_seats", "Seats that a level never lends.", { .integer(Int64($0.level.bounds.lower)) }),
        ("upper_limit_seats", "Seats that a level can have.", { .integer(Int64($0.level.bounds.upper)) }),
        ("current_limit_seats", "Seats that a level has now.", { .integer(Int64($0.level.share.seats)) }),
        ("target_seats", "Seats that a level should have.", { .number($0.level.share.target) }),
        (
            "demand_seats_high_watermark", "Peak seat demand of a priority level in the last period.",
            { .integer(Int64($0.level.demand.highest)) }
        ),
        (
            "demand_seats_average", "Mean seat demand of a priority level in the last period.",
            { .number($0.level.demand.average) }
        ),
        (
            "demand_seats_stdev", "Standard deviation of a priority level's seat demand in the last period.",
            { .number($0.level.demand.deviation) }
        ),
        (
            "demand_seats_smoothed", "Seat demand of a priority level, smoothed over several periods.",
            { .number($0.level.demand.smoothed) }
        ),
        ("current_r", "Virtual time of fair queuing, in seat-seconds.", { .number($0.queues.progress) }),
        ("dispatch_r", "Virtual time of the latest dispatch.", { .number($0.queues.dispatch.progress) }),
        ("latest_s", "Virtual start time of the latest dispatch.", { .number($0.queues.dispatch.latest) }),
        (
            "demand_seats", "Seat demand as a fraction of a priority level's seats, weighted by time.",
            { .histogram($0.queues.gauges.demandedSeats.histogram) }
        ),
    ]

    static func families(_ reports: [LevelReport]) -> [MetricFamily] {
        func family(
            _ name: String, _ help: String, _ samples: (LevelReport) -> [(label: (String, String), MetricFamily.Value)]
        ) -> MetricFamily {
            FlowController.family(
                name, help,
                reports.flatMap { report in
                    samples(report).map { label, value in
                        let labels = [(name: label.0, value: label.1), (name: "priority_level", value: report.name)]
                        return MetricFamily.Sample(labels, value)
                    }
                })
        }
        func bounds(_ range: ClosedRange<Double>?) -> [(label: (String, String), MetricFamily.Value)] {
            [("max", range?.upperBound), ("min", range?.lowerBound)].compactMap { name, value in
                value.map { (("bound", name), .number($0)) }
            }
        }
        return numbers.map { name, help, value in
            FlowController.family(
                name, help, reports.map { MetricFamily.Sample([(name: "priority_level", value: $0.name)], value($0)) })
        } + [
            family("next_s_bounds", "Earliest and latest virtual start time among the queues.") {
                bounds($0.queues.dispatch.bounds)
            },
            family("next_discounted_s_bounds", "Range of the queues' virtual start times, without work in progress.") {
                bounds($0.queues.dispatch.discountedBounds)
            },
            family("priority_level_seat_utilization", "Seats in use as a fraction of their limit, weighted by time.") {
                [(("phase", "executing"), .histogram($0.queues.gauges.executingSeats.histogram))]
            },
            family("priority_level_request_utilization", "Requests as a fraction of their limit, weighted by time.") {
                [
                    (("phase", "executing"), .histogram($0.queues.gauges.executingRequests.histogram)),
                    (("phase", "waiting"), .histogram($0.queues.gauges.waitingRequests.histogram)),
                ]
            },
        ]
    }
}

/// The requests of a flow schema in a level.
private struct SchemaReport {
    let level: String
    let isExempt: Bool
    let statistics: SchemaStatistics

    private typealias Row = (
        name: String, help: String, values: @Sendable (SchemaReport) -> [(label: (String, String)?, MetricFamily.Value)]
    )

    private static let rows: [Row] = [
        ("dispatched_requests_total", "Requests executed.", { [(nil, .integer($0.statistics.dispatchedCount))] }),
        (
            "rejected_requests_total", "Requests rejected, by reason.",
            { report in
                report.statistics.refusedCounts.sorted { $0.key.rawValue < $1.key.rawValue }.map { refusal, count in
                    (("reason", refusal.rawValue), .integer(count))
                }
            }
        ),
        (
            "request_dispatch_no_accommodation_total", "How often the next request found too few free seats.",
            { $0.statistics.delayedCount > 0 ? [(nil, .integer($0.statistics.delayedCount))] : [] }
        ),
        (
            "current_inqueue_requests", "Queued requests.",
            { [(nil, .integer(Int64($0.statistics.waitingRequests)))] }
        ),
        (
            "current_inqueue_seats", "Seats that waiting requests need.",
            { [(nil, .integer(Int64($0.statistics.waitingSeats)))] }
        ),
        (
            "current_executing_requests", "Executing requests, including watches that are starting.",
            { [(nil, .integer(Int64($0.statistics.executingRequests)))] }
        ),
        (
            "current_executing_seats", "Seats of executing requests, including watches that are starting.",
            { [(nil, .integer(Int64($0.statistics.executingSeats)))] }
        ),
        (
            "request_queue_length_after_enqueue", "Queue length after a request was added.",
            { [(nil, .histogram($0.statistics.allLengths(isExempt: $0.isExempt)))] }
        ),
        (
            "request_wait_duration_seconds", "Time in a queue.",
            {
                [
                    (("execute", "false"), .histogram($0.statistics.vainWaits)),
                    (("execute", "true"), .histogram($0.statistics.allWaits(isExempt: $0.isExempt))),
                ]
            }
        ),
        (
            "request_execution_seconds", "Time to execute a request, or to start a watch.",
            {
                [
                    (("type", "regular"), .histogram($0.statistics.durations)),
                    (("type", "watch"), .histogram($0.statistics.watchDurations)),
                ]
            }
        ),
        (
            "watch_count_samples", "Watches that a change is sent to.",
            { [(nil, .histogram($0.statistics.watchCounts))] }
        ),
        ("work_estimated_seats", "Seats that a request needs.", { [(nil, .histogram($0.statistics.seats))] }),
    ]

    static func families(_ reports: [SchemaReport]) -> [MetricFamily] {
        rows.map { row in
            FlowController.family(
                row.name, row.help,
                reports.flatMap { report in
                    row.values(report).compactMap { label, value in
                        if case .histogram(let histogram) = value, histogram.count == 0 { return nil }
                        var labels = [
                            (name: "flow_schema", value: report.statistics.schema),
                            (name: "priority_level", value: report.level),
                        ]
                        if let label { labels.append((name: label.0, value: label.1)) }
                        return MetricFamily.Sample(labels.sorted { $0.name < $1.name }, value)
                    }
                })
        }
    }
}
