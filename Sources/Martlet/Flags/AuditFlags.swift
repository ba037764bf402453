import ArgumentParser
import Audit
import AuditBackends
import CommandSupport
import ControlPlane
import Posix
import Wire

/// The flags `--audit-policy-file` and `--audit-log-...`, with kube-apiserver's names and defaults.
///
/// Groups of flags are not nested, as ArgumentParser checks each level many times in a build for tests.
struct AuditFlags: ParsableArguments {
    @Option(help: "File with the audit policy (audit.k8s.io/v1). Without it, no audit events are logged.")
    var auditPolicyFile: String?
    @Option(help: "Audit log file, with one event per line; - for standard output.")
    var auditLogPath: String?
    @Option(help: "Size in megabytes at which the audit log is rotated; 0 for no limit.")
    var auditLogMaxsize = 100
    @Option(help: "Maximum number of rotated audit log files to keep; 0 for all.")
    var auditLogMaxbackup = 100
    @Option(help: "Maximum age in days of rotated audit log files; 0 for no limit.")
    var auditLogMaxage = 366
    @Option(help: "Whether to compress rotated audit log files with gzip.")
    var auditLogCompress = false
    @Option(help: "Format of the audit log: json, or legacy for text.")
    var auditLogFormat = "json"
    @Option(help: "API version of the logged events. Only audit.k8s.io/v1 is supported.")
    var auditLogVersion = "audit.k8s.io/v1"
    @Option(
        help: ArgumentHelp(
            "blocking: requests wait until their events are written. blocking-strict: they also fail if that is not"
                + " possible. batch: they do not wait."))
    var auditLogMode = "blocking"
    @Option(help: "Maximum number of unwritten events that no request waits for. Further events are dropped.")
    var auditLogBatchBufferSize = 10_000
    @Option(help: "Whether to remove the objects from events larger than --audit-log-truncate-max-event-size.")
    var auditLogTruncateEnabled = false
    @Option(help: "Maximum size of an event in bytes.")
    var auditLogTruncateMaxEventSize = 102_400
    @Option(help: "Maximum size of a batch in bytes. Has no effect, as events are written one by one.")
    var auditLogTruncateMaxBatchSize = 10_485_760

    /// Returns the settings of the log; nil if nothing is logged.
    func settings(_ webhook: AuditWebhookFlags) throws(SettingError) -> AuditSettings? {
        let (log, webhook) = (try logSettings(), try webhook.settings())
        guard let path = auditPolicyFile else { return nil }
        let policy: AuditPolicy
        do {
            let file = try KubernetesFile(Files.read(path), at: path, .takesLastKey)
            policy = try AuditPolicy(file.value)
            for field in policy.unknownFields { file.warn("unknown field \(field) has no effect", about: field) }
        } catch {
            throw SettingError("--audit-policy-file", error is FileError ? "\(error)" : "\(path): \(error)", file: path)
        }
        return log == nil && webhook == nil ? nil : AuditSettings(policy: policy, log: log, webhook: webhook)
    }

    /// What is set and has no effect; nil if there is nothing.
    func warning(_ webhook: AuditWebhookFlags) -> String? {
        let logs = [
            ("--audit-log-path", auditLogPath), ("--audit-webhook-config-file", webhook.auditWebhookConfigFile),
        ]
        let given = logs.filter { $0.1 != nil }.map(\.0)
        switch (auditPolicyFile, given.first) {
        case (nil, let flag?): return "\(flag) has no effect without --audit-policy-file: no events are logged"
        case (.some, nil):
            return "--audit-policy-file has no effect without --audit-log-path or --audit-webhook-config-file: "
                + "no events are logged"
        default: return nil
        }
    }

    /// Returns the encoding of events.
    ///
    /// - Parameters:
    ///   - flag: The beginning of the flags' names, `--audit-log`.
    ///   - truncates: Whether large events lose their objects.
    static func encoding(
        _ flag: String, version: String, truncates: Bool, eventBytesMax: Int, batchBytesMax: Int
    ) throws(SettingError) -> AuditEncoding {
        guard version == "audit.k8s.io/v1" else { throw SettingError("\(flag)-version", "takes audit.k8s.io/v1") }
        try positive(eventBytesMax, "\(flag)-truncate-max-event-size")
        guard batchBytesMax >= eventBytesMax else {
            throw SettingError(
                "\(flag)-truncate-max-batch-size", "must not be smaller than \(flag)-truncate-max-event-size")
        }
        var encoding = AuditEncoding()
        encoding.eventBytesMax = truncates ? eventBytesMax : nil
        return encoding
    }

    static func positive(_ number: Int, _ flag: String) throws(SettingError) {
        guard number > 0 else { throw SettingError(flag, "takes a number above 0, not \(number)") }
    }

    private static let megabytesMax = 1 << 32
    private static let daysMax = 1 << 20

    /// Returns nil if there is no file.
    private func logSettings() throws(SettingError) -> AuditSettings.Log? {
        let numbers = [
            ("maxage", auditLogMaxage, Self.daysMax), ("maxbackup", auditLogMaxbackup, Int.max),
            ("maxsize", auditLogMaxsize, Self.megabytesMax),
        ]
        for (name, number, most) in numbers {
            if number < 0 { throw SettingError("--audit-log-\(name)", "\(number) can't be a negative number") }
            if number > most { throw SettingError("--audit-log-\(name)", "takes \(most) at most") }
        }
        guard let mode = AuditLogWriter.Mode(rawValue: auditLogMode) else {
            throw SettingError("--audit-log-mode", "takes batch, blocking or blocking-strict")
        }
        guard let format = AuditEncoding.Format(rawValue: auditLogFormat) else {
            throw SettingError("--audit-log-format", "takes json or legacy")
        }
        try AuditFlags.positive(auditLogBatchBufferSize, "--audit-log-batch-buffer-size")
        var encoding = try AuditFlags.encoding(
            "--audit-log", version: auditLogVersion, truncates: auditLogTruncateEnabled,
            eventBytesMax: auditLogTruncateMaxEventSize, batchBytesMax: auditLogTruncateMaxBatchSize)
        encoding.format = format
        guard let path = auditLogPath, !path.isEmpty else { return nil }
        return AuditSettings.Log(
            path: path,
            rotation: AuditLogRotation(
                bytesMax: auditLogMaxsize << 20, backupsMax: auditLogMaxbackup, daysMax: auditLogMaxage,
                compresses: auditLogCompress),
            mode: mode, encoding: encoding, eventsMax: auditLogBatchBufferSize)
    }
}
