/// How events are written.
public struct AuditEncoding: Sendable {
    /// The formats of `--audit-log-format`.
    public enum Format: String, Sendable, CaseIterable {
        case json
        /// A line of text with the most important fields.
        case legacy
    }

    public var format = Format.json
    /// Bytes of an event. One that is larger loses its objects; nil for any number.
    public var eventBytesMax: Int?

    public init() {}

    /// Returns an event without a line end; nil if it is too large without its objects.
    public func bytes(_ event: AuditEvent) -> [UInt8]? {
        let bytes = encoded(event)
        guard let eventBytesMax, bytes.count > eventBytesMax else { return bytes }
        guard event.requestObject != nil || event.responseObject != nil else { return nil }
        var rest = event
        (rest.requestObject, rest.responseObject) = (nil, nil)
        rest.annotations["audit.k8s.io/truncated"] = "true"
        let restBytes = encoded(rest)
        return restBytes.count > eventBytesMax ? nil : restBytes
    }

    private func encoded(_ event: AuditEvent) -> [UInt8] {
        switch format {
        case .json: event.json
        case .legacy: Array(event.text.utf8)
        }
    }
}
