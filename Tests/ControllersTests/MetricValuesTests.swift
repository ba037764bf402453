import Testing
import Wire

@testable import Controllers

@Suite struct MetricValuesTests {
    private func list(_ value: String) throws -> Value {
        let item = #"""
            {"value":\#(value),"describedObject":{"name":"a"},"metadata":{"name":"a"},
             "containers":[{"usage":{"cpu":\#(value)}}]}
            """#
        return try Value(json: Array(#"{"items":[\#(item)]}"#.utf8))
    }

    @Test("a value is a string or a number", arguments: [#""40500m""#, "40.5"])
    func readable(value: String) throws {
        let list = try list(value)
        #expect(try MetricValues.external(in: list, isAverage: true) == .total(40500))
        #expect(try MetricValues.described(in: list) == .pods(["a": 40500]))
        #expect(try MetricValues.usage(of: "cpu", container: nil, in: list) == .pods(["a": 40500]))
    }

    @Test("an unreadable value fails the metric", arguments: [#""NaN""#, #""+Inf""#, #""1e2000000000""#, "true", "[]"])
    func unreadable(value: String) throws {
        let list = try list(value)
        #expect(throws: MetricError.self) { try MetricValues.external(in: list, isAverage: true) }
        #expect(throws: MetricError.self) { try MetricValues.described(in: list) }
        #expect(throws: MetricError.self) { try MetricValues.usage(of: "cpu", container: nil, in: list) }
    }
}
