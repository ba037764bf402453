public import APIClient
import APIErrors
import Kubernetes
public import Logging
import Wire

/// Writes the condition Dangling of flow schemas: whether their priority level is missing.
///
/// It has the identity of the API server, of which it is a part in Kubernetes.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/apf_controller.go.
public struct FlowSchemaController: Sendable {
    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let failures: FailureLog
    private let schemas: Informer
    private let levels: Informer
    private let names: Workers<String>

    private static let fieldManager = "api-priority-and-fairness-config-consumer-v1"

    /// - Parameter client: Has the identity of the server.
    public init(client: any APIClient, time: any TimeSource, logger: Logger) {
        (self.client, self.time, self.logger) = (client, time, logger)
        failures = FailureLog(time: time)
        schemas = Informer(FlowcontrolV1.FlowSchema.messageType, client: client, time: time, logger: logger)
        levels = Informer(
            FlowcontrolV1.PriorityLevelConfiguration.messageType, client: client, time: time, logger: logger)
        names = Workers(time: time)
    }

    /// Runs until the task is cancelled.
    public func run() async {
        schemas.onChange { change in if change.new != nil { names.add(change.key.name) } }
        levels.onChange { change in
            guard change.old == nil || change.new == nil else { return }
            for schema in schemas.objects().compactMap(FlowcontrolV1.FlowSchema.init)
            where schema.spec.priorityLevelConfiguration.name == change.key.name { names.add(schema.metadata.name) }
        }
        await withDiscardingTaskGroup { group in
            group.addTask { await schemas.run() }
            group.addTask { await levels.run() }
            await schemas.waitUntilSynced()
            await levels.waitUntilSynced()
            await names.run(count: 1, object: { schemas.object($0.subject) }) { await reconcile($0) }
            group.cancelAll()
        }
    }

    private func reconcile(_ name: String) async -> Workers<String>.Outcome {
        let key = ObjectKey(namespace: "", name: name)
        guard let schema = schemas.view(FlowcontrolV1.FlowSchema.self, key) else { return .done }
        let level = schema.spec.priorityLevelConfiguration.name
        let isDangling = !levels.contains(ObjectKey(namespace: "", name: level))
        guard let condition = schema.dangling(isDangling, now: time.now) else { return .done }
        let status = FlowcontrolV1.FlowSchema {
            $0.metadata.name = name
            $0.status.conditions = [condition]
        }
        do throws(APIError) {
            _ = try await client.patch(
                ResourceAddress(of: schema.tree, subresource: "status"),
                Patch(.apply, body: ObjectCodec.encode(status.tree, .json)),
                WriteOptions(fieldManager: Self.fieldManager, force: true))
            return .done
        } catch {
            if error.isNotFound { return .done }
            if !error.isConflict, !Task.isCancelled {
                failures.warn("the status of the flow schema \(name)", error, logger)
            }
            return .failed
        }
    }
}

extension FlowcontrolV1.FlowSchema {
    /// Returns the condition Dangling; nil if the flow schema has it already.
    func dangling(_ isDangling: Bool, now: Timestamp) -> FlowcontrolV1.FlowSchemaCondition? {
        let level = "\"\(spec.priorityLevelConfiguration.name)\""
        let condition = FlowcontrolV1.FlowSchemaCondition {
            $0.type = "Dangling"
            $0.status = isDangling ? "True" : "False"
            $0.lastTransitionTime = now.wholeSeconds
            $0.reason = isDangling ? "NotFound" : "Found"
            $0.message =
                "This FlowSchema references the PriorityLevelConfiguration object named \(level) "
                + (isDangling ? "but there is no such object" : "and it exists")
        }
        let isKnown = status.conditions.contains { known in
            known.type == condition.type && known.status == condition.status && known.reason == condition.reason
                && known.message == condition.message
        }
        return isKnown ? nil : condition
    }
}
