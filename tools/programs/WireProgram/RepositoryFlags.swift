import ArgumentParser
import CommandSupport
import OfflineValidation
import Repositories

/// The flags with which `validate` and `diff` render and check a repository.
struct RepositoryFlags: ParsableArguments {
    @Option(help: ArgumentHelp("Settings file. (default: the nearest .martlet.yaml)", valueName: "file"))
    var config: String?
    @Option(
        help: ArgumentHelp(
            "Path or URL of CustomResourceDefinitions, or of JSON schemas as GROUP/KIND_VERSION.json. Repeatable.",
            valueName: "path"))
    var schemas: [String] = []
    @Option(
        help: ArgumentHelp(
            "The cluster's version, from 1.\(Target.minors.lowerBound) to 1.\(Target.minors.upperBound)."
                + " (default: \(Target.standard.version))", valueName: "version"))
    var kubernetesVersion: String?
    @Option(help: ArgumentHelp("The cluster's feature gates, such as HPAScaleToZero=true.", valueName: "gates"))
    var featureGates: [String] = []
    @Option(name: .shortAndLong, help: "Namespace of objects without metadata.namespace. (default: default)")
    var namespace: String?
    @Flag(help: "Download dependencies, charts, remote bases, and the schemas in the settings.")
    var allowNetwork = false
    @Flag(help: "Run helm and kustomize with plugins and without the sandbox. Only for repositories that you trust.")
    var allowPlugins = false
    @Flag(help: "Print values even if git does not have their files' content. The data of Secrets stays hidden.")
    var showValues = false
    @Option(help: ArgumentHelp("The cluster's range of node ports.", valueName: "range"))
    var serviceNodePortRange = "30000-32767"

    func options(for paths: [String]) throws -> RepositoryCheck.Options {
        var options = RepositoryCheck.Options()
        if let file = try config ?? RepositorySettings.file(for: paths) {
            options.settings = try RepositorySettings(file: file)
        }
        options.validation = try validation(options.settings)
        options.permissions.network = allowNetwork
        options.permissions.plugins = allowPlugins
        options.knowsNamespace = namespace != nil
        options.showsValues = showValues
        options.schemas = schemas
        return options
    }

    private func validation(_ file: RepositorySettings) throws -> Validator.Settings {
        var settings = Validator.Settings()
        if let namespace { settings.namespace = namespace }
        guard settings.setNodePorts(serviceNodePortRange) else {
            throw CommandError(.usage, "--service-node-port-range: write a range such as 30000-32767")
        }
        do {
            settings.target = try Target(
                version: kubernetesVersion ?? file.kubernetesVersion,
                featureGates: (file.featureGates + featureGates).joined(separator: ","))
        } catch {
            let isFromFile: Bool = kubernetesVersion == nil && featureGates.isEmpty
            throw CommandError(.usage, isFromFile ? "\(config ?? RepositorySettings.fileName): \(error)" : "\(error)")
        }
        return settings
    }
}

extension CommandError {
    init(_ error: RepositoryError) {
        let status: Status =
            switch error.cause {
            case .settings: .usage
            case .invalidInput: .data
            case .unreadable: .noInput
            case .unreachable: .unavailable
            case .unwritable: .cannotCreate
            }
        self.init(status, error.description)
    }
}
