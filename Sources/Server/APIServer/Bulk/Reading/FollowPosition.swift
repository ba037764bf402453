import GRPC

/// How far a client has followed each of its selected resources. Its text is the `resource_version` of the responses.
struct FollowPosition: Equatable, Sendable {
    /// Empty for a resource whose objects have not all been sent yet.
    var revisions: [String]

    /// Reads the text of a client: empty to begin, a revision for all resources, or one for each, separated by commas.
    ///
    /// - Throws: INVALID_ARGUMENT if the number of revisions is another one.
    init(_ text: String, count: Int) throws(GRPCStatus) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == count || parts.count == 1 else {
            throw GRPCStatus(
                .invalidArgument, "resource_version has \(parts.count) parts for \(count) names and selections")
        }
        revisions = parts.count == count ? parts : Array(repeating: parts[0], count: count)
    }

    /// One revision if all are equal.
    var text: String {
        let first = revisions.first ?? ""
        return revisions.allSatisfy { $0 == first } ? first : revisions.joined(separator: ",")
    }
}
