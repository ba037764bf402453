import APIErrors
import Authentication
import Wire

extension AuditEvent {
    /// The event as a line of text.
    ///
    /// - Source: EventString in apiserver/pkg/audit/format.go.
    var text: String {
        let groups = user.map { Self.list($0.groups) } ?? ""
        let namespace = object?.namespace ?? ""
        let actingGroups = impersonatedUser.map { Self.list($0.groups) }
        let code: String = responseCode.map { "\($0)" } ?? "<deferred>"
        let fields: [(name: String, value: String)] = [
            ("id", id), ("stage", stage.rawValue), ("ip", sourceIPs.first ?? "<unknown>"), ("method", verb),
            ("user", user?.name ?? "<none>"), ("groups", groups.isEmpty ? "<none>" : groups),
            ("as", impersonatedUser?.name ?? "<self>"), ("asgroups", actingGroups ?? "<lookup>"),
            ("user-agent", userAgent), ("namespace", namespace.isEmpty ? "<none>" : namespace), ("uri", requestURI),
            ("response", code),
        ]
        return "\(received.rfc3339Micro) AUDIT: "
            + fields.map { "\($0.name)=\($0.value.quoted)" }.joined(separator: " ")
    }

    private static func list(_ names: [String]) -> String { names.map(\.quoted).joined(separator: ",") }
}
