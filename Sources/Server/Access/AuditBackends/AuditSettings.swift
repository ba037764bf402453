import Audit
import KubeClient

/// What requests are logged, and where.
package struct AuditSettings: Sendable {
    package struct Log: Sendable {
        package var path: String
        package var rotation: AuditLogRotation
        var mode: AuditLogWriter.Mode
        package var encoding: AuditEncoding
        /// Events that are not written yet, and that no request waits for. Further ones are lost.
        package var eventsMax: Int

        package init(
            path: String = "-", rotation: AuditLogRotation = AuditLogRotation(), mode: AuditLogWriter.Mode = .blocking,
            encoding: AuditEncoding = AuditEncoding(), eventsMax: Int = 10_000
        ) {
            self.path = path
            self.rotation = rotation
            self.mode = mode
            self.encoding = encoding
            self.eventsMax = eventsMax
        }
    }

    package struct Webhook: Sendable {
        var server: Kubeconfig
        package var encoding = AuditEncoding()
        /// Events that wait to be sent. Further ones are lost.
        package var eventsMax = 10_000
        /// Events and bytes of one request.
        package var batchEventsMax = 400
        package var batchBytesMax = 10 << 20
        /// The time until events are sent that do not fill a request.
        package var batchWait = Duration.seconds(30)
        /// The time before a request that failed is repeated for the first time. Later it is longer.
        package var firstPause = Duration.seconds(10)

        package init(server: Kubeconfig) { self.server = server }
    }

    package let policy: AuditPolicy
    package var log: Log?
    package var webhook: Webhook?

    package init(policy: AuditPolicy, log: Log?, webhook: Webhook?) {
        self.policy = policy
        self.log = log
        self.webhook = webhook
    }
}
