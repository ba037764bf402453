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
    ///     ignore RULE                   must come first
    ///     author NAME                   of the line before; `built-in` is one
    ///     json                          expects the report as JSON
    ///
    /// An object is a kind of `v1`, and its fields in YAML. Its UID is its name, unless it has one. It has a new
    /// resourceVersion, unless it has one.
    @Test(arguments: try Case.load("changes"))
    func report(_ example: Case) throws {
        var changes = ClusterChanges()
        var isJSON: Bool = false
        var authors: [UInt64: Author] = [:]
        for (number, line) in example.given.enumerated() {
            let verb: Substring = line.prefix { $0 != " " }
            let rest = String(line.dropFirst(verb.count + 1))
            func objects() throws -> [StoredObject] {
                try rest.split(separator: "|").map { try object($0, version: number + 1) }
            }
            switch verb {
            case "list": try changes.replace("objects", with: objects(), at: 0, now: .seconds(number))
            case "put": try changes.apply(.modified(objects()[0]), of: "objects", now: .seconds(number))
            case "remove": try changes.apply(.deleted(objects()[0]), of: "objects", now: .seconds(number))
            case "ignore": changes = ClusterChanges(ignoring: [try #require(IgnoreRule(rest))])
            case "author":
                let yaml: String = "{author: \(rest), builtIn: \(rest == "built-in")}"
                authors[UInt64(number)] = Author(try Value(yaml: Array(yaml.utf8)))
            default:
                try #require(verb == "json")
                isJSON = true
            }
        }
        let changing: [ObjectHistory] = changes.histories(since: .zero, authors: authors)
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
