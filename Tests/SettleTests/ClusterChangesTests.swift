import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Settle

@Suite("What martlet settle reports as changing")
struct ClusterChangesTests {
    /// Each line of a case takes one second:
    ///
    ///     list [OBJECT | OBJECT ...]    a complete list
    ///     put OBJECT                    a watch event
    ///     remove OBJECT
    ///     json                          expects the report as JSON
    ///
    /// An object is a kind of `v1`, and its fields in YAML. Its UID is its name, unless it has one. It has a new
    /// resourceVersion, unless it has one.
    @Test(arguments: try Case.load("changes"))
    func report(_ example: Case) throws {
        var changes = ClusterChanges()
        var isJSON: Bool = false
        for (number, line) in example.given.enumerated() {
            let verb: Substring = line.prefix { $0 != " " }
            let objects: [StoredObject] = try line.dropFirst(verb.count).split(separator: "|").map {
                try object($0, version: number + 1)
            }
            let effect: ReflectorState.Effect
            switch verb {
            case "list": effect = .page(objects, isFirst: true, completesAt: ResourceVersion(0))
            case "put": effect = .put(objects[0])
            case "remove": effect = .remove(objects[0])
            default:
                try #require(verb == "json")
                isJSON = true
                continue
            }
            try changes.apply(effect, of: "objects", now: .seconds(number))
        }
        let changing: [ObjectHistory] = changes.histories(since: .zero)
        let report = RestReport(
            isAtRest: changing.isEmpty, objectCount: changes.objectCount, changing: changing, unwatched: [])
        let lines: [String] = isJSON ? [report.json] : report.lines(quiet: "3s", timeout: "1m").filter { !$0.isEmpty }
        #expect(lines == example.expected)
    }

    private func object(_ text: Substring, version: Int) throws -> StoredObject {
        let parts: [Substring] = text.split(separator: " ", maxSplits: 1)
        let yaml: String = "{apiVersion: v1, kind: \(parts[0]), \(parts[1])}"
        var tree: Message = try ObjectCodec.decode(Array(yaml.utf8), .yaml).object
        if tree.objectMeta.uid.isEmpty { tree.objectMeta.uid = tree.objectMeta.name }
        if tree.objectMeta.resourceVersion.isEmpty { tree.objectMeta.resourceVersion = "\(version)" }
        return StoredObject(tree)
    }
}
