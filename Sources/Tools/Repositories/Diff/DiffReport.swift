import Manifests
import OfflineValidation
import Posix
import Wire

/// What a change does to the rendered objects, in the formats for people and for programs.
package struct DiffReport {
    package enum Format: String, CaseIterable, Sendable {
        case text, markdown, json
    }

    /// Units with the same changes, as environments often have.
    struct Group {
        var titles: [String]
        let objects: [ObjectChange]
    }

    let units: [UnitChange]
    let omissions: [Omission]

    /// What is not compared may have changed.
    package var hasChanges: Bool { !units.isEmpty || !omissions.isEmpty }
    /// Whether a unit or a document of the current version could not be rendered or read, or a renderer is missing.
    package var hasFailed: Bool {
        omissions.contains { $0.lacksRenderer || $0.isWhole && !$0.isExpected && $0.version == .current }
    }
    /// Lines that say why values are hidden.
    package var hints: [String] { Privacy.hints(Set(units.flatMap(\.privacies))) }

    /// `1 added, 2 changed, 0 removed in 2 units; 1 restart`
    package var summary: String {
        let objects: String =
            "\(count(.added)) added, \(count(.changed)) changed, \(count(.removed)) removed in "
            + Report.counted(units.count, "unit")
        let nouns: [(Int, String)] = [
            (count(.rejected), "rejected object"), (count(.deletion), "destructive removal"),
            (count(.restart), "restart"),
        ]
        let marks: String = nouns.filter { $0.0 > 0 }.map(Report.counted).joined(separator: ", ")
        let omitted: String = omissions.isEmpty ? "" : "not compared: \(Report.counted(omissionLines.count, "part"))"
        return [hasChanges ? objects : "no changes", marks, omitted].filter { !$0.isEmpty }.joined(separator: "; ")
    }

    package func rendered(as format: Format) -> String {
        switch format {
        case .text: text
        case .markdown: markdown
        case .json: json
        }
    }

    var groups: [Group] {
        var groups: [Group] = []
        var indices: [[ObjectChange]: Int] = [:]
        for unit in units {
            let title: String =
                unit.title
                + (unit.previousTitles.isEmpty ? "" : " (was \(unit.previousTitles.joined(separator: "; ")))")
            if let index = indices[unit.objects] {
                groups[index].titles.append(title)
            } else {
                indices[unit.objects] = groups.count
                groups.append(Group(titles: [title], objects: unit.objects))
            }
        }
        return groups
    }

    /// A line for each omission, also if both versions have it. It names the first unit, and counts the others.
    var omissionLines: [String] {
        Dictionary(grouping: omissions) { "\($0.file):\($0.line): \($0.reason)" }.sorted { $0.key < $1.key }.map {
            start, same in
            let version: String =
                Set(same.map(\.version)).count > 1 ? "both versions" : "\(same[0].version.rawValue) version"
            let others: Int = Set(same.map(\.unit)).count - 1
            return "\(start) [\(version) of \(same[0].unit)\(others > 0 ? " and \(others) more" : "")]"
        }
    }

    private func count(_ kind: ObjectChange.Kind) -> Int { units.flatMap(\.objects).count { $0.kind == kind } }

    private func count(_ kind: ObjectChange.Mark.Kind) -> Int {
        units.flatMap(\.objects).count { $0.marks.contains { $0.kind == kind } }
    }

    /// Each line begins with a sign, so that none passes for a command of a CI system.
    private var text: String {
        let lines: [String] =
            groups.flatMap { $0.titles.map { "=== \($0)" } + $0.objects.flatMap(\.lines) }
            + omissionLines.map { "? not compared: \($0)" }
        return lines.map { $0.printable + "\n" }.joined()
    }

    private var json: String {
        let omitted: [Value] = omissions.map { omission in
            .object([
                "version": .string(omission.version.rawValue), "unit": .string(omission.unit),
                "file": .string(omission.file), "line": .int(Int64(omission.line)), "reason": .string(omission.reason),
                "partial": .bool(!omission.isWhole),
            ])
        }
        let changed: [Value] = units.map { unit in
            .object([
                "unit": .string(unit.title), "movedFrom": .list(unit.previousTitles.map(Value.string)),
                "objects": .list(unit.objects.map(Self.value)),
            ])
        }
        let report = Value.object([
            "added": .int(Int64(count(.added))), "changed": .int(Int64(count(.changed))),
            "removed": .int(Int64(count(.removed))), "units": .list(changed), "notCompared": .list(omitted),
        ])
        return String(decoding: report.json, as: UTF8.self).printable + "\n"
    }

    private static func value(of object: ObjectChange) -> Value {
        let fields: [Value] = object.fields.map { field in
            var entry = ValueMap()
            entry["path"] = .string(field.path)
            entry["change"] = .string(field.kind.rawValue)
            entry["old"] = field.old
            entry["new"] = field.new
            if field.isHidden { entry["hidden"] = .bool(true) }
            return .map(entry)
        }
        let marks: [Value] = object.marks.map {
            .object(["mark": .string($0.kind.rawValue), "message": .string($0.message)])
        }
        return .object([
            "change": .string(object.kind.rawValue), "apiVersion": .string(object.identity.apiVersion),
            "kind": .string(object.identity.kind), "namespace": .string(object.identity.namespace),
            "name": .string(object.identity.name), "file": .string(object.file),
            "movedFrom": object.previousFile.map(Value.string) ?? .null, "fields": .list(fields),
            "randomFields": .list(object.randomFields.map(Value.string)), "marks": .list(marks),
        ])
    }
}
