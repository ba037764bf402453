import CommandSupport

/// The result of `martlet settle`.
package struct RestReport {
    package let isAtRest: Bool
    let objectCount: Int
    /// In the order of ``ObjectHistory/rank``.
    let changing: [ObjectHistory]
    /// At rest, those that have paused for long enough.
    var repeated: [RepeatedWrite] = []
    /// Resources and API versions, each with the reason.
    var unwatched: [String] = []
    /// What else the result does not cover.
    var unchecked: [String] = []

    /// No further group of changes begins after so many lines.
    private static let linesMax: Int = 25
    /// Of the objects of a group, and of the groups of repeated writes.
    private static let detailsMax: Int = 3

    /// The parameters are the values of the flags, as the user has written them.
    package func lines(quiet: String, timeout: String) -> [String] {
        let verdict: String =
            isAtRest
            ? "At rest: none of \(objectCount.counting("object")) has changed for \(quiet)."
            : "Not at rest for \(quiet) within \(timeout)."
        let body: [String] = changeLines + repetitionLines
        let notes: [String] = unchecked.map { "Not checked: \($0)" }
        let head: [String] = unwatched.map { "Not watched: \($0)" } + [verdict]
        return head + body + (body.isEmpty || notes.isEmpty ? [] : [""]) + notes
    }

    private var changeLines: [String] {
        let owners: Set<ObjectName> = Set(changing.compactMap(\.owners.last))
        var groups: ArraySlice<[ObjectHistory]> = Self.grouped(changing) { history -> ObjectName in
            var key: ObjectName = history.owners.last ?? history.latest
            // Objects without an owner may have random names.
            if history.isShortLived, !owners.contains(key) { key.name = "" }
            return key
        }[...]
        var lines: [String] = []
        while lines.count < Self.linesMax, let group = groups.popFirst() { lines += [""] + Self.lines(of: group) }
        return lines + (groups.isEmpty ? [] : ["", "and \(Self.tally(groups.flatMap { $0 })) (--json lists all)"])
    }

    private static func lines(of group: [ObjectHistory]) -> [String] {
        let shown: [ObjectHistory] =
            [group[0]] + group.dropFirst().prefix(detailsMax - 1).prefix { !$0.isOnlyByBuiltIns }
        var lines: [String] = shown.flatMap(\.lines)
        if group.count > shown.count { lines.append("and \(tally(Array(group.dropFirst(shown.count))))") }
        guard let owner = group.compactMap(\.owners.last).first else { return lines }
        return ["\(owner.kind) \(owner.name) and its dependents:"] + lines.map { "  \($0)" }
    }

    /// `12 more: Pod (9), ReplicaSet (3); written by replicaset-controller`
    private static func tally(_ histories: [ObjectHistory]) -> String {
        let kinds: [String] = grouped(histories, by: \.object.kind).map { "\($0[0].object.kind) (\($0.count))" }
        let authors: [String] = Set(histories.flatMap(\.authors)).names
        return "\(histories.count) more: \(kinds.listing(atMost: 5))"
            + (authors.isEmpty ? "" : "; written by \(authors.listing(atMost: detailsMax))")
    }

    private var repetitionLines: [String] {
        guard !repeated.isEmpty else { return [] }
        let shown: [RepeatedWrite] = Self.grouped(repeated, by: \.likeness).prefix(Self.detailsMax).map { $0[0] }
        let rest: Int = repeated.count - shown.count
        let rows: [String] = shown.flatMap(\.lines) + (rest > 0 ? ["and \(rest) more (--json lists all)"] : [])
        let remedy: String = "Such rejections count until the write succeeds. If they are intended, use --ignore."
        return ["", "\(isAtRest ? "Earlier" : "Repeated") writes without an effect:"] + rows.map { "  \($0)" }
            + (repeated.contains(where: \.isStuck) ? [remedy] : [])
    }

    /// Keeps the order.
    private static func grouped<Item, Key: Hashable>(_ items: [Item], by key: (Item) -> Key) -> [[Item]] {
        var groups: [Key: [Item]] = Dictionary(grouping: items, by: key)
        return items.compactMap { groups.removeValue(forKey: key($0)) }
    }

    package var json: String {
        var fields = JSONFields()
        fields.add("atRest", isAtRest)
        fields.add("objects", objectCount)
        fields.add("changing", json: JSONFields.list(changing.map(\.json)))
        fields.add("notWatched", json: JSONFields.list(unwatched.map(JSONFields.quoted)))
        fields.add("repeatedWrites", json: JSONFields.list(repeated.map(\.json)))
        fields.add("notChecked", json: JSONFields.list(unchecked.map(JSONFields.quoted)))
        return fields.object
    }
}
