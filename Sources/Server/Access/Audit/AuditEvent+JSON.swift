import Authentication
import Wire

extension AuditEvent {
    /// The event in the version v1 of its API.
    public var json: [UInt8] { json(endsLine: false) }

    /// The members are in the order of their names.
    func json(endsLine: Bool) -> [UInt8] {
        var line = JSONLine(capacity: 2048 + (requestObject?.bytes.count ?? 0) + (responseObject?.bytes.count ?? 0))
        if !annotations.isEmpty { line.add("annotations", value: .map(annotations)) }
        line.add("apiVersion", "audit.k8s.io/v1")
        line.add("auditID", id)
        if let impersonationConstraint {
            line.add("authenticationMetadata") { $0.add("impersonationConstraint", impersonationConstraint) }
        }
        if let impersonatedUser { line.add("impersonatedUser") { impersonatedUser.write(to: &$0) } }
        line.add("kind", "Event")
        line.add("level", level.rawValue)
        if let object { line.add("objectRef") { object.write(to: &$0) } }
        if let requestObject { line.add("requestObject", json: requestObject) }
        line.add("requestReceivedTimestamp", microTime: received)
        line.add("requestURI", requestURI)
        if let responseObject { line.add("responseObject", json: responseObject) }
        writeStatus(to: &line)
        if !sourceIPs.isEmpty { line.add("sourceIPs", list: sourceIPs) }
        line.add("stage", stage.rawValue)
        line.add("stageTimestamp", microTime: stageTime)
        line.add("user") { user?.write(to: &$0) }
        line.add("userAgent", unlessEmpty: userAgent)
        line.add("verb", verb)
        return line.finish(endsLine: endsLine)
    }

    private func writeStatus(to line: inout JSONLine) {
        if var status = responseStatus {
            if let responseCode { status["code"] = .int(Int64(responseCode)) }
            status["metadata"] = status["metadata"] ?? .map(ValueMap())
            line.add("responseStatus", value: .map(status))
        } else if let responseCode {
            line.add("responseStatus") { status in
                status.add("code", value: .int(Int64(responseCode)))
                status.add("metadata") { _ in }
            }
        }
    }
}

extension AuditEvent.ObjectReference {
    fileprivate func write(to line: inout JSONLine) {
        line.add("apiGroup", unlessEmpty: apiGroup)
        line.add("apiVersion", unlessEmpty: apiVersion)
        line.add("name", unlessEmpty: name)
        line.add("namespace", unlessEmpty: namespace)
        line.add("resource", unlessEmpty: resource)
        line.add("resourceVersion", unlessEmpty: resourceVersion)
        line.add("subresource", unlessEmpty: subresource)
        line.add("uid", unlessEmpty: uid)
    }
}

extension UserInfo {
    fileprivate func write(to line: inout JSONLine) {
        if !extra.isEmpty {
            line.add("extra") { members in
                for (key, values) in extra.sorted(by: { $0.key.precedes($1.key) }) { members.add(key, list: values) }
            }
        }
        if !groups.isEmpty { line.add("groups", list: groups) }
        line.add("uid", unlessEmpty: uid)
        line.add("username", name)
    }
}
