import APIClient
import Manifests
import Wire

/// How objects are deleted.
struct Deletion: Equatable, Sendable {
    var propagation: DeleteOptions.Propagation = .background
    /// Nil for the object's own.
    var gracePeriodSeconds: UInt32?
    var ignoresMissing: Bool = false
    /// Whether the manifests were read from the cluster, so that a later object of the same name must stay.
    var checksUID: Bool = false

    func uid(of manifest: Manifest) -> String? { checksUID ? manifest.content?.text("metadata", "uid") : nil }

    /// The body of a request.
    func options(for manifest: Manifest, isDryRun: Bool) -> [UInt8] {
        var options = ValueMap()
        options["propagationPolicy"] = .string(propagation.rawValue)
        options["gracePeriodSeconds"] = gracePeriodSeconds.map { .int(Int64($0)) }
        options[at: "preconditions", "uid"] = uid(of: manifest).map(Value.string)
        if isDryRun { options["dryRun"] = .list([.string("All")]) }
        return Value.map(options).json
    }
}
