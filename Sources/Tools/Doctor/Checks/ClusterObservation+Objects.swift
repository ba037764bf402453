extension ClusterObservation {
    /// Empty if every object's namespace exists.
    var leftoverFindings: [Finding] {
        switch leftovers {
        case nil, .counted(0, _)?: return []
        case .failed?: return [Finding(.unknown, "objects without a namespace are not checked: the request has failed")]
        case .counted(let count, let names)?:
            let list: String = names.joined(separator: ", ") + (names.count < count ? ", ..." : "")
            return [
                Finding(
                    .problem, "the namespace of \(count) object\(count == 1 ? "" : "s") does not exist: \(list)",
                    remedy: "Create each namespace and delete it again. Otherwise its next owner inherits the objects.")
            ]
        }
    }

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
