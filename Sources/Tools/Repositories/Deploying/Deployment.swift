import Manifests
import Wire

/// What an object of Flux or Argo CD adds to the source that it deploys.
struct Deployment: Sendable {
    struct Reference: Hashable, Sendable {
        let kind: String
        let name: String
    }

    /// `Application web`
    let title: String
    /// Of the repository.
    let root: Path
    /// The file that has the object.
    let file: Path
    /// The object, and all that it takes from others. Equal definitions render equal files alike, in any checkout.
    var definition: [Value] = []
    /// The files that the definition is read from, other than ``file``.
    var inputs: [Path] = []
    /// The objects that it refers to, and whose deployed content is not known.
    var unresolved: [Reference] = []
    /// Of objects that name none.
    var namespace: String?
    /// Flux's `commonMetadata`.
    var metadata = ValueMap()
    var variables: FluxVariables?
    /// Kustomizations for the output of Helm.
    var postRenderers: [ValueMap] = []
    /// Whether an object is created again if it cannot be updated.
    var recreates = false
    /// False if an object stays in the cluster when it leaves the source.
    var mayPrune = true
    /// Whether the objects stay when the deployment is deleted.
    var orphans = false

    /// Applies what Flux does after the build. Adds the variables that have no value to `missing`.
    func completed(_ rendered: Manifest, missing: inout FluxVariables.Missing) -> Manifest {
        let mayHaveVariables: Bool = variables != nil && rendered.bytes.contains(UInt8(ascii: "$"))
        guard mayHaveVariables || !metadata.isEmpty, var object = rendered.content else { return rendered }
        if let variables { object = variables.substituted(in: object, missing: &missing) }
        for key in ["labels", "annotations"] {
            for entry in metadata.map(key).entries { object[at: "metadata", key, entry.key] = entry.value }
        }
        var manifest: Manifest = rendered
        manifest.bytes = Value.map(object).json
        manifest.identity = ObjectIdentity(object)
        return manifest
    }
}
