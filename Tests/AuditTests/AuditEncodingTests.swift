import Audit
import Authentication
import Authorization
import Testing
import Wire

@Suite("Audit events")
struct AuditEncodingTests {
    private var event: AuditEvent {
        let asked = Attributes(
            user: UserInfo(name: "alice", groups: ["devs", "ops"]), verb: "create", apiGroup: "", resource: "pods",
            subresource: "", namespace: "a", name: "")
        var event = AuditEvent(
            level: .request, id: "1", requestURI: "/api/v1/namespaces/a/pods", asked, by: asked.user,
            received: Timestamp(seconds: 1_800_000_000))
        event.requestObject = JSONText(.string(String(repeating: "x", count: 1000)))
        event.sourceIPs = ["10.0.0.1"]
        return event
    }

    @Test("lose their objects if they are too large")
    func truncation() {
        var encoding = AuditEncoding()
        let whole = encoding.bytes(event) ?? []
        #expect(whole.count > 1000)
        encoding.eventBytesMax = whole.count
        #expect(encoding.bytes(event) == whole)
        encoding.eventBytesMax = whole.count - 1
        let rest = String(decoding: encoding.bytes(event) ?? [], as: UTF8.self)
        #expect(rest.contains(#""annotations":{"audit.k8s.io/truncated":"true"}"#) && !rest.contains("requestObject"))
        encoding.eventBytesMax = 100
        #expect(encoding.bytes(event) == nil)
    }

    @Test("can be lines of text")
    func text() {
        var encoding = AuditEncoding()
        encoding.format = .legacy
        #expect(
            String(decoding: encoding.bytes(event) ?? [], as: UTF8.self)
                == #"2027-01-15T08:00:00.000000Z AUDIT: id="1" stage="RequestReceived" ip="10.0.0.1" method="create" "#
                + #"user="alice" groups="\"devs\",\"ops\"" as="<self>" asgroups="<lookup>" user-agent="" "#
                + #"namespace="a" uri="/api/v1/namespaces/a/pods" response="<deferred>""#)
    }
}
