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

    /// Returns an event; nil if it is too large without its objects.
    ///
    /// - Parameter endsLine: Whether to append a line break, which does not count toward the limit.
    public func bytes(_ event: AuditEvent, endsLine: Bool = false) -> [UInt8]? {
        if let bytes = fitting(event, endsLine: endsLine) { return bytes }
        guard event.requestObject != nil || event.responseObject != nil else { return nil }
        var rest = event
        (rest.requestObject, rest.responseObject) = (nil, nil)
        rest.annotate("audit.k8s.io/truncated", "true")
        return fitting(rest, endsLine: endsLine)
    }

    private func fitting(_ event: AuditEvent, endsLine: Bool) -> [UInt8]? {
        let bytes: [UInt8] =
            switch format {
            case .json: event.json(endsLine: endsLine)
            case .legacy: Array((event.text + (endsLine ? "\n" : "")).utf8)
            }
        return bytes.count - (endsLine ? 1 : 0) <= eventBytesMax ?? .max ? bytes : nil
    }
}
