import ArgumentParser
import AuditBackends
import CommandSupport
import ControlPlane
import KubeClient
import Wire

/// The flags `--audit-webhook-...`.
struct AuditWebhookFlags: ParsableArguments {
    @Option(help: "Kubeconfig file that defines the audit webhook.")
    var auditWebhookConfigFile: String?
    @Option(help: "How long to wait before the first retry of a failed request. The wait grows with each retry.")
    var auditWebhookInitialBackoff = "10s"
    @Option(help: "API version of the sent events. Only audit.k8s.io/v1 is supported.")
    var auditWebhookVersion = "audit.k8s.io/v1"
    @Option(help: "Only batch is supported: requests do not wait until their events are sent.")
    var auditWebhookMode = "batch"
    @Option(help: "Maximum number of events waiting to be sent. Further events are dropped.")
    var auditWebhookBatchBufferSize = 10_000
    @Option(help: "Maximum number of events in a batch.")
    var auditWebhookBatchMaxSize = 400
    @Option(help: "How long to wait before sending a batch that is not full.")
    var auditWebhookBatchMaxWait = "30s"
    @Option(help: "Whether to remove the objects from events larger than --audit-webhook-truncate-max-event-size.")
    var auditWebhookTruncateEnabled = false
    @Option(help: "Maximum size of an event in bytes.")
    var auditWebhookTruncateMaxEventSize = 102_400
    @Option(help: "Maximum size of a batch in bytes.")
    var auditWebhookTruncateMaxBatchSize = 10_485_760

    /// Returns nil if there is no server.
    func settings() throws(SettingError) -> AuditSettings.Webhook? {
        guard let path = auditWebhookConfigFile, !path.isEmpty else { return nil }
        guard auditWebhookMode == "batch" else { throw SettingError("--audit-webhook-mode", "takes only batch") }
        let server: Kubeconfig
        do throws(KubeconfigError) { server = try Kubeconfig(path: path) } catch {
            throw SettingError("--audit-webhook-config-file", "\(path): \(error)", file: path)
        }
        try AuditFlags.positive(auditWebhookBatchBufferSize, "--audit-webhook-batch-buffer-size")
        try AuditFlags.positive(auditWebhookBatchMaxSize, "--audit-webhook-batch-max-size")
        var settings = AuditSettings.Webhook(server: server)
        settings.encoding = try AuditFlags.encoding(
            "--audit-webhook", version: auditWebhookVersion, truncates: auditWebhookTruncateEnabled,
            eventBytesMax: auditWebhookTruncateMaxEventSize, batchBytesMax: auditWebhookTruncateMaxBatchSize)
        settings.eventsMax = auditWebhookBatchBufferSize
        settings.batchEventsMax = auditWebhookBatchMaxSize
        settings.batchBytesMax = auditWebhookTruncateMaxBatchSize
        settings.batchWait = try Duration(
            flag: "--audit-webhook-batch-max-wait", auditWebhookBatchMaxWait, example: "30s", minimum: .aboveZero)
        settings.firstPause = try Duration(
            flag: "--audit-webhook-initial-backoff", auditWebhookInitialBackoff, example: "30s", minimum: .aboveZero)
        return settings
    }
}
