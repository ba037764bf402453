import Kubernetes
import Testing
import Wire

@Suite("What a body has said, and its object does not show")
struct SentDetailsTests {
    @Test(
        "has the empty lists and maps",
        arguments: [
            (#""overhead":{}"#, true), (#""overhe\u0061d":{ }"#, true), (#""overhead":{"cpu":"1"}"#, false),
            (#""overhead":null"#, false), (#""overhead":{},"overhead":null"#, false), (#""nodeSelector":{}"#, false),
        ])
    func emptyValues(member: String, isEmpty: Bool) throws {
        let body = Array(#"{"spec":{\#(member)}}"#.utf8)
        var issues: [String] = []
        let decoded = try ObjectCodec.decode(body, .json, default: CoreV1.Pod.messageType).details
        for details in [decoded, SentDetails(try ObjectPatch(.merge, body, issues: &issues))] {
            #expect(details.hasEmptyValue(at: ["spec", "overhead"]) == isEmpty)
        }
    }

    @Test("has the fractions of times", arguments: [("00.5", true), ("00.0", false), ("00", false)])
    func fractions(seconds: String, hasFraction: Bool) throws {
        let time = "2026-01-01T00:00:\(seconds)Z"
        let body = Array(#"{"spec":{"taints":[{"timeAdded":"\#(time)"}]}}"#.utf8)
        let steps = Array(#"[{"op":"add","path":"/spec/taints/0/timeAdded","value":"\#(time)"}]"#.utf8)
        var issues: [String] = []
        let all = [
            try ObjectCodec.decode(body, .json, default: CoreV1.Node.messageType).details,
            SentDetails(try ObjectPatch(.strategic, body, issues: &issues)),
            SentDetails(try ObjectPatch(.json, steps, issues: &issues)),
        ]
        #expect(all.allSatisfy { $0.hasFraction(in: "timeAdded") == hasFraction && !$0.hasFraction(in: "other") })
    }

    @Test("is not needed for the identity of a YAML object, which follows aliases and merge keys")
    func identity() throws {
        let yaml = Array("{a: &a {name: x, labels: {b: c}}, kind: Pod, metadata: {<<: *a, namespace: [y]}}".utf8)
        let json = try yaml.withRawSpan { try YAMLAsJSON.identity(of: $0) }.json
        #expect(String(decoding: json, as: UTF8.self) == #"{"kind":"Pod","metadata":{"name":"x","namespace":[]}}"#)
    }
}
