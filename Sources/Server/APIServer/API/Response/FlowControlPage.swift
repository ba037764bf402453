import APIErrors
import Authorization
import FlowControl
import Registry
import Wire

/// The pages below /debug/api_priority_and_fairness/, which tell operators who waits for whom.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/apf_controller_debug.go.
enum FlowControlPage: String {
    case levels = "dump_priority_levels"
    case queues = "dump_queues"
    case requests = "dump_requests"

    static let prefix = "/debug/api_priority_and_fairness/"

    init?(path: String) {
        guard path.hasPrefix(Self.prefix) else { return nil }
        self.init(rawValue: String(path.dropFirst(Self.prefix.count)))
    }

    /// Returns the rows of a page, the first with the names of the columns.
    func rows(_ levels: [LevelPage], withDetails: Bool, _ clock: (Moment) -> String) -> [[String]] {
        switch self {
        case .levels:
            return [
                [
                    "PriorityLevelName", "ActiveQueues", "IsIdle", "IsQuiescing", "WaitingRequests",
                    "ExecutingRequests",
                    "DispatchedRequests", "RejectedRequests", "TimedoutRequests", "CancelledRequests",
                ]
            ]
                + levels.map { level in
                    [
                        level.name, "\(level.queues.count { $0.waitingCount > 0 })", "\(level.isIdle)",
                        "\(level.isEnding)", "\(level.waitingCount)", "\(level.executingCount)",
                        "\(level.dispatchedCount)", "\(level.refusedCount)", "\(level.lateCount)",
                        "\(level.cancelledCount)",
                    ]
                }
        case .queues:
            return [
                [
                    "PriorityLevelName", "Index", "PendingRequests", "ExecutingRequests", "SeatsInUse", "NextDispatchR",
                    "InitialSeatsSum", "MaxSeatsSum", "TotalWorkSum",
                ]
            ]
                + levels.flatMap { level in
                    level.queues.enumerated().map { index, queue in
                        [
                            level.name, "\(index)", "\(queue.waitingCount)", "\(queue.executingCount)",
                            "\(queue.seatsInUse)", Self.seatSeconds(queue.next), "\(queue.initialSeatsWaiting)",
                            "\(queue.seatsWaiting)", Self.seatSeconds(queue.waitingWork),
                        ]
                    }
                }
        case .requests:
            // Kubernetes writes FlowDistingsher.
            let names = [
                "PriorityLevelName", "FlowSchemaName", "QueueIndex", "RequestIndexInQueue", "FlowDistingsher",
                "ArriveTime", "InitialSeats", "FinalSeats", "AdditionalLatency", "StartTime",
            ]
            let details = ["UserName", "Verb", "APIPath", "Namespace", "Name", "APIVersion", "Resource", "SubResource"]
            return [withDetails ? names + details : names]
                + levels.flatMap { level in
                    level.requests.map { Self.row($0, level: level.name, withDetails: withDetails, clock) }
                }
        }
    }

    private static func row(
        _ request: LevelPage.Request, level: String, withDetails: Bool, _ clock: (Moment) -> String
    ) -> [String] {
        let (digest, work) = (request.digest, request.work)
        let row = [
            level, request.schema, "\(request.queue ?? -1)", "\(request.place ?? -1)", request.flow,
            clock(request.arrival), "\(work.initialSeats)", "\(work.finalSeats)",
            GoDuration(nanoseconds: work.additionalNanoseconds).text,
            request.start.map(clock) ?? "0001-01-01T00:00:00Z",
        ]
        guard withDetails else { return row }
        let version = digest.group.isEmpty ? digest.version : "\(digest.group)/\(digest.version)"
        return row + [
            digest.user, digest.verb, digest.path, digest.namespace, digest.name, version, digest.resource,
            digest.subresource,
        ]
    }

    /// `0.00300000ss`
    private static func seatSeconds(_ seconds: Double) -> String {
        let parts = Int64((max(0, seconds) * 1e8).rounded())
        let fraction = "\(parts % 100_000_000)"
        return "\(parts / 100_000_000).\(String(repeating: "0", count: 8 - fraction.count))\(fraction)ss"
    }

    /// Returns rows as text with columns of equal width, as Go's tabwriter does.
    static func text(_ rows: [[String]]) -> String {
        let widths = (rows.first ?? []).indices.map { column in
            max(8, (rows.map { $0[column].count }.max() ?? 0) + 2)
        }
        return rows.map { row in
            let cells = zip(row, widths).enumerated().map { column, cell in
                guard column < row.count - 1 else { return cell.0 }
                return cell.0 + "," + String(repeating: " ", count: cell.1 - cell.0.count - 1)
            }
            return cells.joined() + "\n"
        }.joined()
    }
}

extension APIServer {
    func show(_ page: FlowControlPage, _ target: RequestTarget, _ query: QueryParameters) -> APIResponse {
        guard let flow = limits.flow, ["get", "head"].contains(target.verb) else {
            return NonResourceEndpoints.notFound
        }
        let (now, time) = (Moment.now, registry.environment.now())
        let rows = page.rows(flow.pages, withDetails: !(query["includeRequestDetails"] ?? "").isEmpty) { moment in
            let nanoseconds =
                time.seconds * 1_000_000_000 + Int64(time.nanoseconds) + moment.nanoseconds - now.nanoseconds
            return Timestamp(
                seconds: nanoseconds / 1_000_000_000, nanoseconds: Int32(nanoseconds % 1_000_000_000)
            ).rfc3339Micro
        }
        return NonResourceEndpoints.text(FlowControlPage.text(rows), type: "text/plain; charset=utf-8")
    }
}
