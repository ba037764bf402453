public import APIClient
import APIErrors
public import Kubernetes
public import Logging
import Wire

/// Checks the servers of APIServices, and writes the condition Available.
///
/// As in Kubernetes, this is part of the API server. Operators cannot disable it like a controller.
public struct APIServiceController: Sendable {
    /// Returns the condition Available of an APIService.
    public typealias Check =
        @Sendable (ApiregistrationV1.APIService) async -> ApiregistrationV1.APIServiceCondition

    /// Interval between checks of a server that is available.
    static let interval = Duration.seconds(10)
    /// Interval between checks of a server that is not.
    static let retryInterval = Duration.seconds(1)
    private static let workers = 4

    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let check: Check
    private let services: Informer
    private let names: Workers<String>

    /// - Parameter client: Has the identity of the server.
    public init(client: any APIClient, time: any TimeSource, logger: Logger, check: @escaping Check) {
        (self.client, self.time, self.logger, self.check) = (client, time, logger, check)
        failures = FailureLog(time: time)
        services = Informer(
            ApiregistrationV1.APIService.messageType, client: client, time: time, logger: logger)
        names = Workers(time: time)
    }

    /// Runs until the task is cancelled.
    public func run() async {
        services.onChange { change in
            // Its own writes need no check.
            let old = change.old.flatMap(ApiregistrationV1.APIService.init)
            let new = change.new.flatMap(ApiregistrationV1.APIService.init)
            if let new, old?.spec != new.spec || old?.metadata.uid != new.metadata.uid {
                names.add(new.metadata.name)
            }
        }
        await withDiscardingTaskGroup { group in
            group.addTask { await services.run() }
            await names.run(count: Self.workers, object: { services.object($0.subject) }) { await reconcile($0) }
            group.cancelAll()
        }
    }

    private func reconcile(_ name: String) async -> Workers<String>.Outcome {
        do throws(APIError) {
            let service = try await client.get(ApiregistrationV1.APIService.self, name: name)
            let condition = await check(service)
            if let updated = service.with(condition, now: time.now) { _ = try await client.updateStatus(updated) }
            guard service.spec.service != nil else { return .done }
            return .requeue(after: condition.isTrue ? Self.interval : Self.retryInterval)
        } catch {
            if error.isNotFound { return .done }
            if !error.isConflict, !Task.isCancelled {
                failures.warn("the availability of the API service \(name)", error, logger)
            }
            return .failed
        }
    }
}

extension ApiregistrationV1.APIService {
    /// The APIService with a new condition; nil if it has the same one already.
    func with(_ condition: ApiregistrationV1.APIServiceCondition, now: Timestamp) -> Self? {
        var (updated, condition) = (self, condition)
        condition.lastTransitionTime = now.wholeSeconds
        updated.status.conditions.set(condition)
        return updated.status.conditions == status.conditions ? nil : updated
    }
}
