import APIClient
import Kubernetes
import Manifests
import Testing
import Wire

@Suite("A dump of kubectl")
struct ClusterDumpTests {
    private static let node = #"{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}}"#
    private static let pod =
        #"{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "b", "annotations": {"x": "}]\""}}}"#
    static let json = #"{"apiVersion": "v1", "items": [\#(node), \#(pod)], "kind": "List"}"#
    static let yaml = """
        apiVersion: v1
        items:
        - apiVersion: v1
          kind: Node
          metadata:
            annotations:
              text: |
                - not an item
                ---
            name: a
        - apiVersion: v1
          kind: Pod
          metadata:
            name: b
        kind: List

        """

    private func names(_ bytes: some Sequence<UInt8>) throws -> [String] {
        var dump = ClusterDump(kinds: nil)
        try dump.add(Array(bytes), of: InputFile("dump"))
        return dump.objects.map { "\($0.type.kind) \($0.objectMeta.name)" }
    }

    private static func list(_ item: String) -> String { "apiVersion: v1\nitems:\n- \(item)\nkind: List\n" }

    static let forms: [String] = [
        json, yaml, "\u{feff}\(json)", "\u{feff}\(yaml)", yaml.replacing("\n", with: "\r\n"),
        "# Saved on Monday\n---\n\(yaml)", "\(node)\n\(pod)\n", "[\(node), \(pod)]", "\(list(node))\(list(pod))",
        "\(list(node))---\n\(list(pod))", "kind: List\napiVersion: v1\nitems:\n  - \(node)\n  - \(pod)",
        "kind: List\napiVersion: v1\nitems: [\(node), \(pod)]", "apiVersion: v1\nitems: []\nkind: List\n\(yaml)",
        "\(yaml)\(list("{apiVersion: example.com/v1, kind: Pond}"))",
        #"\#(node){"kind": "PodList", "apiVersion": "v1", "items": [{"metadata": {"name": "b"}}]}"#,
        "Warning: v1 Endpoints is deprecated\n\(yaml)", "Warning: v1 Endpoints is deprecated\n\(json)",
    ]

    @Test(arguments: forms)
    func isReadAsPeopleSaveIt(_ text: String) throws { #expect(try names(text.utf8) == ["Node a", "Pod b"]) }

    @Test(arguments: [json, yaml])
    func isReadAsPowerShellSavesIt(_ text: String) throws {
        let bytes: [UInt8] = [0xff, 0xfe] + text.utf8.flatMap { [$0, 0] }
        #expect(try names(bytes) == ["Node a", "Pod b"])
    }

    @Test(arguments: [json, yaml])
    func neverLosesObjectsSilentlyIfItIsCutOff(_ text: String) {
        for length in 24..<text.utf8.count - 8 {
            #expect(throws: ManifestProblem.self, "\(length) bytes") { try names(text.utf8.prefix(length)) }
        }
    }

    @Test func namesTheLineOfAnObjectThatCannotBeRead() {
        let error = #expect(throws: ManifestProblem.self) {
            try names(Self.yaml.replacing("name: b", with: "name: [b]").utf8)
        }
        #expect(error?.origin.line == 11)
    }

    @Test func countsObjectsOfAnUnknownVersion() throws {
        var dump = ClusterDump(kinds: [PolicyV1.PodDisruptionBudget.messageType])
        try dump.add(
            Array(Self.list("{apiVersion: policy/v1beta1, kind: PodDisruptionBudget}").utf8), of: InputFile("dump"))
        #expect(dump.gaps.first?.contains("policy/v1beta1 PodDisruptionBudget are ignored (1)") == true)
    }
}
