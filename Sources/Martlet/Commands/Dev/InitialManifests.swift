import ArgumentParser
import WireProgram

/// The manifests that `martlet dev` applies before it runs a command.
struct InitialManifests: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Manifests to apply at the start: a file, a directory, which may have a kustomization, or - for standard "
                + "input. May be repeated.",
            valueName: "path"))
    var apply: [String] = []

    /// Does what `martlet-wire apply` does, which lists rejected objects with file and line.
    ///
    /// - Throws: `ExitCode` if a file cannot be read or an object is rejected.
    func load(kubeconfig: String) async throws {
        guard !apply.isEmpty else { return }
        try await MartletWire.apply(apply, kubeconfig: kubeconfig)
    }
}
