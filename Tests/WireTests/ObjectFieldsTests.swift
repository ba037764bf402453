import Testing
import Wire

@Suite("Fields of two states of an object")
struct ObjectFieldsTests {
    private static let paths = [
        "metadata.labels", "metadata.finalizers", "spec.volumes", "spec.nodeName", "status.phase",
    ]

    private func pod(_ content: String, isEncoded: Bool) throws -> Message {
        let tree = try ObjectCodec.decode(Array("{apiVersion: v1, kind: Pod, \(content)}".utf8), .yaml).object
        return isEncoded ? try ObjectCodec.message(ObjectCodec.bytes(tree), as: tree.type) : tree
    }

    @Test(
        "differ where their values do, as bytes and as trees",
        arguments: [
            ("metadata: {name: a, labels: {a: b}}", "metadata: {name: b, labels: {a: b}}", []),
            ("metadata: {labels: {a: b}}", "metadata: {labels: {a: b, c: d}}", ["metadata.labels"]),
            ("metadata: {finalizers: [a]}", "status: {phase: Failed}", ["metadata.finalizers", "status.phase"]),
            ("spec: {volumes: [{name: a}]}", "spec: {volumes: [{name: a}], nodeName: n1}", ["spec.nodeName"]),
            ("spec: {volumes: [{name: a}, {name: b}]}", "spec: {volumes: [{name: a}]}", ["spec.volumes"]),
            ("spec: {nodeName: n1, hostPID: true}", "spec: {restartPolicy: Never, nodeName: n1}", []),
        ] as [(String, String, [String])], [(true, true), (true, false), (false, true), (false, false)])
    func differences(example: (String, String, [String]), areEncoded: (Bool, Bool)) throws {
        let one = try pod(example.0, isEncoded: areEncoded.0)
        let other = try pod(example.1, isEncoded: areEncoded.1)
        let fields = Self.paths.map { ObjectFields($0, of: one.type) }
        let changed = fields.reduce(ObjectFields()) { $0.union($1) }.differing(in: one, other)
        #expect(zip(Self.paths, fields).filter { !$1.isDisjoint(with: changed) }.map(\.0) == example.2)
        #expect(zip(Self.paths, fields).filter { !$1.isSame(in: other, one) }.map(\.0) == example.2)
    }
}
