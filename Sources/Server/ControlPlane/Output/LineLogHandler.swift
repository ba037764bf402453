import APIClient
import CommandSupport
import Logging
import Posix
import Wire

/// Writes each message as a line on standard error.
package struct LineLogHandler: LogHandler {
    let label: String
    package let settings: Settings.Log
    package var metadata: Logger.Metadata = [:]
    package var logLevel: Logger.Level

    package init(label: String, settings: Settings.Log) {
        self.label = label
        self.settings = settings
        logLevel = settings.level
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) { LogOutput.writeLine(line(event, at: SystemTime().now)) }

    /// `2026-12-21T04:42:06.000000Z info store: what happened name=value`, or the same as JSON.
    ///
    /// Always one line, whatever the texts are: users can write parts of them, such as a webhook's message.
    package func line(_ event: LogEvent, at time: Timestamp) -> String {
        let fields = metadata.merging(event.metadata ?? [:]) { _, new in new }
        let sorted = fields.sorted { $0.key < $1.key }
        guard settings.isJSON else {
            let tail = sorted.map { " \($0.key)=\(LogText.value("\($0.value)"))" }.joined()
            return "\(time.rfc3339Micro) \(event.level) \(label): \(LogText.message("\(event.message)"))\(tail)"
        }
        let parts =
            [
                ("time", time.rfc3339Micro), ("level", "\(event.level)"), ("part", label),
                ("message", "\(event.message)"),
            ] + sorted.map { ($0.key, "\($0.value)") }
        let body = parts.map { "\(JSONFields.quoted($0.0)):\(JSONFields.quoted($0.1))" }.joined(separator: ",")
        return "{\(body)}"
    }
}
