import SeededRandomness
import Testing

@testable import Wire

@Suite("Skeletons")
struct SkeletonTests {
    private static let pod = Schema.messageType("kubernetes.core.v1.Pod")
    private let paths = VariablePaths(
        of: pod,
        [
            ("metadata.name", .value(.name)), ("metadata.labels", .values(.labelValue)),
            ("metadata.annotations", .annotations), ("spec.containers.args", .value(.text)),
        ])

    private func json(_ value: String, other: String = "b", rule: String = "1") -> [UInt8] {
        Array(
            #"""
            {"kind":"Pod","apiVersion":"v1","metadata":{"name":"\#(value)","creationTimestamp":"2026-01-01T00:00:00Z",
            "labels":{"a":"\#(value)","b":"\#(other)"},"annotations":{"a":"\#(value)","x.kubernetes.io/a":"\#(rule)"}},
            "spec":{"containers":[{"name":"c","args":["\#(String(repeating: value, count: 40))\n"]}]}}
            """#.utf8)
    }

    private func scan(_ bytes: [UInt8], isJSON: Bool) -> (key: [UInt8], variables: Variables, template: Template)? {
        var skeleton = Skeleton()
        guard let part = isJSON ? try? skeleton.add(json: bytes, paths) : try? skeleton.add(protobuf: bytes, paths)
        else { return nil }
        let key = skeleton.key()
        return (key, skeleton.variables, part.template(in: key))
    }

    private func encoded(_ json: [UInt8], isJSON: Bool) throws -> [UInt8] {
        isJSON ? json : ObjectCodec.encode(try ObjectCodec.decode(json, .json).object, .protobuf)
    }

    @Test("are equal if only variables differ, and give each input back", arguments: [true, false])
    func similar(isJSON: Bool) throws {
        let inputs = try [json("a"), json("0123456789abcdef")].map { try encoded($0, isJSON: isJSON) }
        let scans = try inputs.map { try #require(scan($0, isJSON: isJSON)) }
        #expect(scans[0].key == scans[1].key)
        #expect(scans.map { scans[0].template.filled(with: $0.variables) } == inputs)
        for different in [json("a", other: "a"), json("a", other: "-"), json("a", rule: "2")] {
            #expect(try #require(scan(encoded(different, isJSON: isJSON), isJSON: isJSON)).key != scans[0].key)
        }
    }

    @Test("of damaged inputs lose nothing", arguments: [true, false])
    func damaged(isJSON: Bool) throws {
        var random = SeededRandom(seed: Seeds.one(1))
        let original = try encoded(json("a"), isJSON: isJSON)
        var compared = 0
        for _ in 0..<Seeds.count(5000) {
            var bytes = original
            let index = Int(random.next() % UInt64(bytes.count))
            switch random.next() % 3 {
            case 0: bytes.remove(at: index)
            case 1: bytes.insert(original[Int(random.next() % UInt64(original.count))], at: index)
            default: bytes[index] = UInt8(truncatingIfNeeded: random.next())
            }
            guard let (_, variables, template) = scan(bytes, isJSON: isJSON) else { continue }
            let objects = [bytes, template.filled(with: variables)].map {
                try? ObjectCodec.decode($0, isJSON ? .json : .protobuf).object
            }
            #expect(objects[0] == objects[1], "\(bytes)")
            if objects[0] != nil { compared += 1 }
        }
        #expect(compared > Seeds.count(200))
    }

    @Test(
        "have markers that are values of their kinds",
        arguments: VariableKind.allCases.filter { $0 != .time && $0 != .suffix })
    func markers(kind: VariableKind) {
        let markers = (0..<256).map { kind.marker($0, seed: UInt64($0 % 2) &* .max) }
        #expect(markers.allSatisfy(kind.accepts) && Set(markers).count == markers.count)
    }
}
