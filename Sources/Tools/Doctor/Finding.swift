/// One result of a check.
package struct Finding: Equatable, Sendable {
    package enum Status: String, Sendable {
        case ok
        /// Worth knowing, but needs no action.
        case note
        /// Could not be checked.
        case unknown
        case problem
    }

    package let status: Status
    package let message: String
    package var remedy: String?
    /// The members that it concerns; empty for the whole cluster.
    package var members: [String] = []

    init(_ status: Status, at member: String? = nil, _ message: String, remedy: String? = nil) {
        self.status = status
        self.message = message
        self.remedy = remedy
        members = member.map { [$0] } ?? []
    }
}

extension [Finding] {
    /// Joins the findings that differ only in their members.
    var merged: [Finding] {
        var merged: [Finding] = []
        var places: [[String?]: Int] = [:]
        for finding in self {
            let key = [finding.status.rawValue, finding.message, finding.remedy]
            if let place = places[key] {
                merged[place].members += finding.members.filter { !merged[place].members.contains($0) }
            } else {
                places[key] = merged.count
                merged.append(finding)
            }
        }
        return merged
    }

    var hasProblem: Bool { contains { $0.status == .problem } }

    /// Puts a summary first, unless there is a problem.
    func orOK(_ summary: String?) -> [Finding] {
        guard let summary, !hasProblem else { return self }
        return [Finding(.ok, summary)] + self
    }
}
