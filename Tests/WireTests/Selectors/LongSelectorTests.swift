import Kubernetes
import Testing
import Wire

@Suite("Long selectors")
struct LongSelectorTests {
    @Test("match the labels that each of their requirements matches")
    func labels() throws {
        let terms = [
            "a", "!a", "a=1", "a==2", "a!=1", "a in (1,x,)", "a notin (2,)", "a>1", "a>0", "a<2", "a<3", "b", "!b",
        ]
        let padding = (0..<40).map { "!other\($0)" }.joined(separator: ",")
        let examples = [[:], ["b": ""], ["a": "1", "b": "1"]] + ["", "1", "2", "3", "x"].map { ["a": $0, "c": $0] }
        for one in terms {
            for other in terms {
                let short = try LabelSelector(parsing: "\(one),\(other)")
                let long = try LabelSelector(parsing: "\(one),\(padding),\(other)")
                for labels in examples {
                    let pod = CoreV1.Pod { $0.metadata.labels = labels }.tree
                    let ofBytes = ObjectCodec.bytes(pod).withRawSpan { long.matches(object: $0) }
                    let results: Set = [long.matches(labels), long.matches(pod), ofBytes]
                    #expect(results == [short.matches(labels)], "\(short) on \(labels)")
                }
            }
        }
    }

    @Test(
        "read a field once for all of its requirements",
        arguments: [
            ("a=1,a=1", ["1"]), ("a=1,a=2", []), ("a=1,a=2,a==1", []), ("a=1,a!=1", []), ("a=1,a!=2", ["1"]),
            ("a!=1,a!=", ["2"]), ("a=,a!=1", [""]),
        ] as [(String, [String])])
    func fields(text: String, expected: [String]) throws {
        let selector = try FieldSelector(parsing: text)
        var readCount = 0
        let matching = ["", "1", "2"].filter { value in
            selector.matches { _ in
                readCount += 1
                return value
            }
        }
        #expect(matching == expected)
        #expect(readCount == 3)
    }
}
