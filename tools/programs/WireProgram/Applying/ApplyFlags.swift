import ArgumentParser

/// The flags that `apply` and `diff` share.
struct ApplyFlags: ParsableArguments {
    @OptionGroup var objects: ObjectFlags
    @Option(help: ArgumentHelp("Name of the manager that owns the applied fields.", valueName: "name"))
    var fieldManager: String = FieldTakeover.kubectl
    @Flag(help: "Also change the fields of other managers, such as autoscaled replicas.")
    var forceConflicts: Bool = false
    @Flag(help: "Delete the objects of the ApplySet that the files no longer have.")
    var prune: Bool = false
    @Option(
        help: ArgumentHelp(
            "The object that records what was applied: a Secret's name, or RESOURCE/NAME. Needs --prune and -n.",
            valueName: "name"))
    var applyset: String = ""
    @Option(
        defaultAsFlag: true, parsing: .next,
        help: ArgumentHelp("Accepted for kubectl's command lines. Every apply is server-side.", valueName: "bool"))
    var serverSide: Bool? = nil

    func validate() throws {
        if serverSide == false {
            throw ValidationError("--server-side=false is not supported, because every apply is server-side: remove it")
        }
        if prune, applyset.isEmpty {
            throw ValidationError("--prune without --applyset is not supported, because \(KubectlFlags.pruningProblem)")
        }
        if !prune, !applyset.isEmpty { throw ValidationError("--applyset needs --prune") }
        if prune, !objects.selector.isEmpty {
            throw ValidationError("--selector would prune all other objects of --applyset: remove one of the flags")
        }
    }

    func settings(for objects: PlacedObjects, dryRun: DryRun) -> WriteSettings {
        WriteSettings(
            namespace: objects.namespace, action: .apply(force: forceConflicts), dryRun: dryRun,
            fieldManager: fieldManager.isEmpty ? FieldTakeover.kubectl : fieldManager)
    }
}
