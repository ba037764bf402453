extension ClusterObservation {
    /// Empty if all objects can be read.
    var unreadableFindings: [Finding] {
        measured.compactMap { member, metrics in
            guard let count = metrics["martlet_unreadable_objects"], count > 0 else { return nil }
            let names: [String] = metrics.all("martlet_unreadable_object_info").map { $0["object"] }
            let list: String =
                names.isEmpty ? "" : ": \(names.joined(separator: ", "))\(names.count < count ? ", ..." : "")"
            return Finding(
                .problem, at: member,
                "lists fail, because \(count) object\(count == 1 ? "" : "s") cannot be read\(list)",
                remedy: "Get one with kubectl: the error names the missing encryption key, or how to delete the object."
            )
        }
    }
}
