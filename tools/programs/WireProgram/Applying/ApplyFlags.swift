import ArgumentParser
import Manifests

/// The flags that `apply` and `diff` share.
struct ApplyFlags: ParsableArguments {
    @OptionGroup var objects: ObjectFlags
    @Option(
        help: ArgumentHelp("Name of the manager that owns the applied fields. (default: kubectl's)", valueName: "name"))
    var fieldManager: String?
    @Flag(help: "Apply on the server, and also change the fields of other managers.")
    var forceConflicts: Bool = false
    @Flag(help: "Delete the objects that the files no longer have, among those of --applyset, -l or --all.")
    var prune: Bool = false
    @Option(
        help: ArgumentHelp(
            "A kind to prune without --applyset, such as core/v1/ConfigMap. May be repeated. (default: kubectl's list)",
            valueName: "kind"))
    var pruneAllowlist: [String] = []
    @Option(
        help: ArgumentHelp(
            "The object that records what was applied: a Secret's name, or RESOURCE/NAME. Needs --prune and -n.",
            valueName: "name"))
    var applyset: String = ""
    @Option(
        defaultAsFlag: true, parsing: .next,
        help: ArgumentHelp(
            "Apply on the server, which rejects a change to a field of another manager. (default: only objects "
                + "above 256 KiB, and those that --field-manager has applied that way)", valueName: "bool"))
    var serverSide: Bool? = nil

    var isServerSide: Bool { serverSide ?? forceConflicts }
    var prunesByAnnotation: Bool { prune && applyset.isEmpty }
    var prunedKinds: [ObjectIdentity] {
        pruneAllowlist.isEmpty ? Pruning.usualKinds : pruneAllowlist.compactMap(Pruning.kind)
    }

    var rule: ApplyRule {
        ApplyRule(
            manager: fieldManager.flatMap { $0.isEmpty ? nil : $0 }, mayUseServer: serverSide != false,
            prunedKinds: prunesByAnnotation ? Set(prunedKinds.map(\.qualifiedKind)) : [])
    }

    func validate() throws {
        if serverSide == false, forceConflicts { throw ValidationError("--force-conflicts needs --server-side") }
        if let text = pruneAllowlist.first(where: { Pruning.kind($0) == nil }) {
            throw ValidationError("--prune-allowlist takes GROUP/VERSION/KIND, such as core/v1/Secret, not \(text)")
        }
        if !applyset.isEmpty, !pruneAllowlist.isEmpty {
            throw ValidationError("--applyset records its own kinds: remove --prune-allowlist")
        }
        if !prune, !applyset.isEmpty { throw ValidationError("--applyset needs --prune") }
        if !applyset.isEmpty, !objects.selector.isEmpty {
            throw ValidationError("--selector would prune all other objects of --applyset: remove one of the flags")
        }
    }

    func settings(for objects: PlacedObjects, dryRun: DryRun) -> WriteSettings {
        WriteSettings(
            namespace: objects.namespace, action: .apply(force: forceConflicts), dryRun: dryRun,
            fieldManager: rule.serverManager)
    }
}
