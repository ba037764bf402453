import CaseFiles
import Registry
import Testing

@testable import Backups

struct UndeletePlanTests {
    @Test(arguments: try Case.load("undelete"))
    func examples(_ example: Case) throws {
        var objects: [EntryKey: EntryState] = [:]
        var live: [EntryKey: ObjectOutline] = [:]
        let script = example.script
        for line in script.dropLast() {
            let key = try #require(EntryKey(Array((EntryKey.prefix + line.name).utf8)))
            var outline = outline(of: line, named: key.name)
            objects[key] = EntryState(saved: line.verb == "unreadable" ? nil : outline)
            if line.verb == "unreadable" { objects[key]?.problem = "its key is missing" }
            if line.verb == "replaced" { outline.uid = "another" }
            outline.isBeingDeleted = line.verb == "terminating"
            if line.verb != "deleted", line.verb != "unreadable" { live[key] = outline }
        }
        let command = try #require(script.last)
        let selection = try UndeleteSelection(
            Array(command.words.dropFirst()), namespace: command["namespace"], keys: objects.keys, definitions: objects)
        var plan = UndeletePlan(selection, objects: objects)
        let related = plan.related
        plan.begin(live: live.filter { related.contains($0.key) })
        let rejected = command.list("rejected")
        var lines: [String] = plan.unreadable.map { "refused for \($0.name)" }
        while case let families = plan.nextFamilies(), !families.isEmpty {
            lines.append("create " + families.map { $0.map(\.name).joined(separator: "+") }.joined(separator: ", "))
            for family in families {
                if let key = family.first(where: { rejected.contains($0.name) }) {
                    plan.record(UndeleteOutcome(.failed, "rejected"), for: key)
                } else {
                    for key in family {
                        plan.record(UndeleteOutcome(.restored, plan.notes(on: key).joined()), for: key)
                    }
                }
            }
            plan.settle()
        }
        for (key, outcome) in plan.outcomes.sorted(by: { $0.key < $1.key }) where !outcome.note.isEmpty {
            lines.append("\(key.name) \(outcome.result): \(outcome.note)")
        }
        #expect(plan.pending.isEmpty)
        #expect(lines == example.expected)
    }

    private func outline(of line: Line, named name: String) -> ObjectOutline {
        var outline = ObjectOutline(uid: name)
        outline.owners = line.list("owners")
        outline.namespaces = Set(line.list("namespaces"))
        outline.clusterRole = line["role"]
        if let volume = line["volume"] { outline.detail = .claim(volume: volume) }
        if let claim = line["claim"] {
            outline.detail = .volume(claim: "a/\(claim)", claimUID: claim, isRetained: true)
        }
        return outline
    }

    @Test("entries survive their encoding")
    func encoding() throws {
        var entry = SnapshotEntry(
            EntryKey("core/secrets", namespace: "a", name: "b"), value: .init(repeating: 7, count: 20_000))
        entry.lostOwners = ["x", "y"]
        let entries = [entry, SnapshotEntry(EntryKey("core/namespaces", name: "a"))]
        let body = SnapshotEntry.body(of: entries)
        #expect(try SnapshotEntry.all(in: body) == entries)
        #expect(throws: (any Error).self) { try SnapshotEntry.all(in: body.dropLast()) }
    }
}
