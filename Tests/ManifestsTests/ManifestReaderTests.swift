import APIClient
import Kubernetes
import Manifests
import Testing
import Wire

@Suite("A file in a directory")
struct ManifestReaderTests {
    /// Returns nil if the file is skipped.
    private func read(_ text: String, path: String = "a.yaml") -> [String]? {
        var found: [String] = []
        let isRead = ManifestReader.read(Array(text.utf8), of: InputFile(path, isNamed: false), for: .manifests) {
            switch $0 {
            case .success(let object):
                let marks = (object.duplicates.isEmpty ? "" : " duplicate") + (object.isEncrypted ? " encrypted" : "")
                found.append("\(object.origin.line ?? 0) \(object.identity.kind)\(marks)")
            case .failure(let problem): found.append("\(problem.origin.line ?? 0) problem")
            }
        }
        return isRead ? found : nil
    }

    @Test(arguments: [
        "", "kind: pipeline\nname: a", "kind: pipeline\nspec: {}", "apiVersion: v2\nname: chart", "a: [", "[1, 2]",
        "values:\n  apiVersion: v1\n  kind: Pod", #"{"kind": "videos", "items": [{"metadata": {"uid": 1}}]}"#,
        "- kind: ServiceAccount\n  name: a",
    ])
    func isSkippedWithoutObjects(_ text: String) { #expect(read(text) == nil) }

    @Test(arguments: [
        "knid: Pod\napiVersion: v1\nmetadata: {}", "Kind: Pod\napiVersion: v1", "kind: Boat\nmetadata: {name: a}",
        "kind: Pod\nspec: {}", "apiversion: v1\nKind: Pod\nmetadata: {}", #"{"apiVersion": "v1" "kind": "Pod"}"#,
        "apiVersion: v1: a\nkind: Pod", "```json\n{\"apiVersion\": \"v1\", \"kind\": \"Pod\"}",
    ])
    func isNotSkippedForAMistake(_ text: String) { #expect(read(text) == ["1 problem"]) }

    private static let pod = #"{"apiVersion": "v1", "kind": "Pod", "metadata": {}}"#
    private static let list = "apiVersion: v1\nitems:\n- \(pod)\nkind: List\n"

    static let places: [(String, [String])] = [
        ("apiVersion: v1\nkind: Pod\nstatus:\n  podIP: ***HIDDEN***:80\n", ["1 Pod"]),
        ("a: b\n---\n\(pod)", ["1 problem", "3 Pod"]),
        ("\(list)Warning: old\n\(list)", ["3 Pod", "8 Pod duplicate"]),
        ("# Pods\n[\n\(pod),\n\n\(pod)]", ["3 Pod", "5 Pod"]),
        ("- &a \(pod)\n- *a\n- 7\n", ["1 Pod", "2 Pod", "3 problem"]),
        ("apiVersion: example.com/v1\nkind: Cart\nitems:\n- \(pod)", ["1 Cart"]),
        ("apiVersion: v1\nkind: Secret\nstringData:\n  a: ENC[AES256_GCM,data:AA==]", ["1 Secret encrypted"]),
    ]

    @Test(arguments: places)
    func hasItsObjectsAtTheirLines(_ text: String, _ expected: [String]) { #expect(read(text) == expected) }

    @Test func givesItsKindOnlyToObjectsOfThatScope() {
        let object = #"{"metadata": {"name": "nodes", "namespace": "services", "uid": "1"}}"#
        for path in ["pods/services.json", "pod/services/nodes.json", "ns/services/Pods.json"] {
            #expect(read(object, path: path) == ["1 Pod"])
        }
        #expect(read(object, path: "storage-classes.json") == nil)
    }

    @Test func leavesGapsInADump() throws {
        var dump = ClusterDump(kinds: nil)
        let node = "apiVersion: v1\nkind: Node\nmetadata: {name: a, labels: {a.b/c: 0, d: e}}"
        for text in [node, node, #"{"apiVersion": "v1", "items": [{"#] {
            try dump.add(Array(text.utf8), of: InputFile("f", isNamed: false))
        }
        #expect(dump.objects.map { $0.objectMeta.labels["d"] } == ["e"])
        #expect(dump.gaps.first?.contains("left out (1), such as f:1: the file ends") == true)
        #expect(dump.gaps.last?.hasSuffix("(2), such as f:1: metadata.labels.a.b/c.") == true)
    }
}
