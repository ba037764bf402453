import Audit
import KubeClient
import Synchronization
import Timeouts
import Transport

/// Sends the audit log to a server in batches, for which no request waits.
///
/// - Source: plugin/pkg/audit/webhook and buffered of apiserver.
package final class AuditWebhook: AuditBackend {
    /// How often a batch is sent until it is lost.
    private static let attemptsMax = 5
    private static let requestTimeout = Duration.seconds(30)
    /// What the server may answer, which is not read.
    private static let answerBytesMax = 1 << 20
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
        var pause = settings.firstPause
        for attempt in 1...Self.attemptsMax {
            guard let problem = await post(body) else { return lost.succeed() }
            guard attempt < Self.attemptsMax else { return lost.lose(batch.count, because: problem) }
            // Members that lost the server together return one after the other.
            do { try await Task.sleep(for: pause * Double.random(in: 1...1.2)) } catch {
                return lost.lose(batch.count, because: problem)
            }
            pause = pause * 1.5
        }
    }

    /// Returns why the server does not have the events; nil if it has.
    private func post(_ body: [UInt8]) async -> String? {
        let headers: HTTPHeaders = ["content-type": "application/json", "accept": "application/json"]
        let target = settings.server.pathPrefix.isEmpty ? "/" : ""
        let request = HTTPClientRequest(.post, target, headers: headers, body: body)
        let problem: String?? = await within(Self.requestTimeout) { [client] in
            let response: HTTPClientResponse
            do throws(HTTPClientError) { response = try await client.send(request) } catch { return "\(error)" }
            do throws(RequestBodyError) { _ = try await response.body.collect(upTo: Self.answerBytesMax) } catch {
                // The status is enough.
            }
            return (200..<300).contains(response.status) ? nil : "it answers with the status \(response.status)"
        }
        return problem ?? "it does not answer within \(Self.requestTimeout)"
    }

    package var losses: [(plugin: String, events: Int64)] { [("webhook", lost.events)] }
}
