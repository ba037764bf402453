import Testing
import Wire

@Suite("JSON that is copied")
struct JSONTextTests {
    @Test("becomes one line of valid UTF-8")
    func line() {
        var line = JSONLine(capacity: 0)
        line.add("a", json: JSONText(written: Array("{\"long enough\":\r\n\t\"é\u{2029}".utf8) + [0xff] + "\"}\n".utf8))
        line.add("b") { $0.add("c", list: ["{", ""]) }
        let bytes: [UInt8] = line.finish(endsLine: false)
        #expect(bytes == Array(#"{"a":{"long enough":"é\u2029\ufffd"},"b":{"c":["{",""]}}"#.utf8))
    }

    @Test(
        "loses the managed fields of objects, and no other member",
        arguments: [
            (#""managedFields":[{}]"#, ""), (#""a":1,"managedFields":[]"#, #""a":1"#),
            (#""a":1,"managedFields":[],"b":2"#, #""a":1,"b":2"#),
            (#""labels":{"managedFields":""}"#, #""labels":{"managedFields":""}"#),
        ], [false, true])
    func managedFields(metadata: (given: String, expected: String), isList: Bool) throws {
        func json(_ metadata: String) -> [UInt8] {
            let object = #"{"metadata":{\#(metadata)},"spec":{"metadata":{"managedFields":[]}}}"#
            return Array((isList ? #"{"metadata":{},"items":[\#(object),1,\#(object)]}"# : object).utf8)
        }
        let text = try JSONText(written: json(metadata.given)).withoutManagedFields(isList: isList)
        #expect(text.bytes == json(metadata.expected))
    }
}
