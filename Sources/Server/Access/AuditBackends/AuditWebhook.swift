import Audit
import KubeClient
import Synchronization
import Timeouts
import Transport

/// Sends the audit log to a server in batches, for which no request waits.
///
/// - Source: plugin/pkg/audit/webhook and buffered of apiserver.
package final class AuditWebhook: AuditBackend {
    private static let requestTimeout = Duration.seconds(30)
    /// How long the end of this process waits for the last events.
    private static let flushDurationMax = Duration.seconds(5)
    /// How often the age of waiting events is checked.
    private static let tick = Duration.seconds(1)

    private let settings: AuditSettings.Webhook
    private let client: ClusterConnection
    private let batches: Mutex<AuditBatches>
    private let lost: AuditLosses
    private let watch = Mutex<Task<Void, Never>?>(nil)

    /// - Parameter report: Called for events that are lost.
    /// - Throws: `TLSError` if the certificates or the key are invalid.
    package init(_ settings: AuditSettings.Webhook, report: @escaping @Sendable (String) -> Void) throws(TLSError) {
        (self.settings, lost) = (settings, AuditLosses(in: "the log of --audit-webhook-config-file", report: report))
        batches = Mutex(AuditBatches(settings))
        client = try ClusterConnection(settings.server, userAgent: "kube-apiserver")
        let task = Task { [weak self, tick = min(Self.tick, settings.batchWait)] in
            while true {
                do { try await Task.sleep(for: tick) } catch { return }
                self?.sendDue()
            }
        }
        watch.withLock { $0 = task }
    }

    deinit { watch.withLock { $0?.cancel() } }

    package func write(_ event: AuditEvent) async -> Bool {
        enqueue(event)
        return true
    }

    package func enqueue(_ event: AuditEvent) {
        guard let bytes = settings.encoding.bytes(event) else {
            return lost.lose(because: "an event is too large without its objects")
        }
        let isAdded = batches.withLock { $0.add(bytes, at: .now) }
        guard isAdded else { return lost.lose(because: "\(settings.eventsMax) events are waiting to be sent") }
        sendDue()
    }

    package func flush() async {
        batches.withLock { $0.flush() }
        sendDue()
        let end = ContinuousClock.now + Self.flushDurationMax
        while ContinuousClock.now < end, batches.withLock({ !$0.isEmpty }) {
            do { try await Task.sleep(for: .milliseconds(5)) } catch { return }
        }
    }

    private func sendDue() {
        while let batch = batches.withLock({ $0.next(at: .now) }) {
            Task { [self] in
                await send(batch)
                batches.withLock { $0.end(batch) }
                sendDue()
            }
        }
    }

    private func send(_ batch: [[UInt8]]) async {
        var body = Array(#"{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{},"items":["#.utf8)
        body += batch.joined(separator: [UInt8(ascii: ",")])
        body += Array("]}".utf8)
        // Events are worth another attempt after any failure.
        func advice(_ result: Result<WebhookResponse, HTTPClientError>) -> RetryRule.Advice {
            if case .success(let response) = result, (200..<300).contains(response.status) { return .stop }
            if case .wait(let pause) = result.advice { return .wait(min(pause, Self.requestTimeout)) }
            return .backOff
        }
        do throws(HTTPClientError) {
            let response = try await RetryRule(backoff: settings.firstPause, timeLimit: Self.requestTimeout * 5).run(
                advice: advice
            ) {
                (_: Duration) async throws(HTTPClientError) -> WebhookResponse in
                try await client.post(json: body, timeout: Self.requestTimeout)
            }
            if (200..<300).contains(response.status) { return lost.succeed() }
            lost.lose(batch.count, because: "it answers with the status \(response.status)")
        } catch { lost.lose(batch.count, because: "\(error)") }
    }

    package var losses: [(plugin: String, events: Int64)] { [("webhook", lost.events)] }
}
