import CommandSupport

/// The result of `martlet settle`.
package struct RestReport {
    package let isAtRest: Bool
    let objectCount: Int
    /// The most frequently changed first.
    let changing: [ObjectHistory]
    /// Resources and API versions, each with the reason.
    let unwatched: [String]

    /// The text lists so many objects.
    private static let shownMax: Int = 50

    /// The parameters are the values of the flags, as the user has written them.
    package func lines(quiet: String, timeout: String) -> [String] {
        let notes: [String] = unwatched.map { "Not watched: \($0)" }
        guard !isAtRest else {
            return notes + ["At rest: none of \(objectCount.counting("object")) has changed for \(quiet)."]
        }
        let rest: Int = changing.count - Self.shownMax
        return notes + ["Not at rest for \(quiet) within \(timeout)."]
            + changing.prefix(Self.shownMax).flatMap { [""] + $0.lines }
            + (rest > 0 ? ["", "and \(rest) more (--json lists all)"] : [])
    }

    package var json: String {
        var fields = JSONFields()
        fields.add("atRest", isAtRest)
        fields.add("objects", objectCount)
        fields.add("changing", json: JSONFields.list(changing.map(\.json)))
        fields.add("notWatched", json: JSONFields.list(unwatched.map(JSONFields.quoted)))
        return fields.object
    }
}
