import ArgumentParser
import CommandSupport
import ControlPlane
import KubeClient
import Kubernetes
import Posix
import Registry
import Wire

/// What would keep Martlet from starting with the flags in the static pod manifests of a control plane.
struct ManifestCheck {
    private static let versions: ClosedRange<Int> = 30...KubernetesVersion.minor

    private(set) var findings: [Finding] = []
    /// The flags of kube-apiserver that Martlet accepts; nil if no manifest has it.
    private(set) var server: ServerFlags?

    init(directory: String) throws {
        let names: [String]
        do throws(FileError) { names = try Files.names(in: directory) } catch {
            throw SettingError("--manifests", "\(error)")
        }
        var hasComponent: Bool = false
        // Like the kubelet, reads every file that is not hidden.
        for name in names.sorted() where !name.hasPrefix(".") && Files.isFile("\(directory)/\(name)") {
            let pod: CoreV1.Pod?
            do { pod = CoreV1.Pod(try ObjectCodec.decode(Files.read("\(directory)/\(name)"), .yaml).object) } catch {
                findings.append(Finding(.fails, name, "cannot be read: \(error)"))
                continue
            }
            for container in pod?.spec.containers ?? [] where try check(container) { hasComponent = true }
        }
        guard hasComponent || !findings.isEmpty else {
            throw SettingError(
                "--manifests", "\(directory) has no pod of a control plane component: name the kubelet's staticPodPath")
        }
    }

    /// Returns whether the container runs a component, directly or through a wrapper such as go-runner.
    private mutating func check(_ container: CoreV1.Container) throws -> Bool {
        let words: [String] = container.command + container.args
        for component in KubernetesFlag.Component.migrated {
            guard let index = words.firstIndex(where: { $0.split(separator: "/").last == component.name[...] }) else {
                continue
            }
            checkVersion(of: container.image, component)
            let line = GoCommandLine(words[(index + 1)...], of: [component])
            for problem in line.problems { add(problem, of: component) }
            for name in line.ignored {
                findings.append(Finding(.hasNoEffect, "\(component.name) --\(name)", "is accepted"))
            }
            switch component {
            case .apiServer:
                if let program = accepted(APIServerProgram.self, line.words, component) { try check(program) }
            case .controllerManager:
                guard let program = accepted(ControllerManagerProgram.self, line.words, component) else { break }
                checkClient(program.component, component)
                attempt(component) { _ = try program.settings(Features()) }
            case .scheduler:
                guard let program = accepted(SchedulerProgram.self, line.words, component) else { break }
                checkClient(program.component, component)
                attempt(component) { _ = try program.config.map { try ConfigFile(path: $0).scheduler() } }
            case .etcd: break
            }
            return true
        }
        return false
    }

    private mutating func checkVersion(of image: String, _ component: KubernetesFlag.Component) {
        guard let tag = image.firstRange(of: ":v1."),
            let minor = Int(image[tag.upperBound...].prefix(while: \.isNumber)),
            !Self.versions.contains(minor)
        else { return }
        let reason =
            "is v1.\(minor), and Martlet replaces v1.\(Self.versions.lowerBound) to v1.\(Self.versions.upperBound)"
        findings.append(Finding(.fails, component.name, reason))
    }

    /// Returns the command with the flags that it accepts. The parser stops at the first error, so each is tried alone.
    private mutating func accepted<Command: ParsableCommand>(
        _ type: Command.Type, _ words: [String], _ component: KubernetesFlag.Component
    ) -> Command? {
        do { return try Command.parse(words) } catch {}  // The flags at fault are named below.
        var good: [String] = []
        for word in words {
            do {
                _ = try Command.parse([word])
                good.append(word)
            } catch {
                findings.append(
                    Finding(.fails, "\(component.name) \(word.prefix { $0 != "=" })", Command.message(for: error)))
            }
        }
        var command: Command?
        attempt(component) { command = try Command.parse(good) }
        return command
    }

    private mutating func check(_ program: APIServerProgram) throws {
        server = program.flags
        var serve = try Serve.parse([])
        serve.flags = program.flags
        // These are checked on their own, since the settings stop at their first error.
        attempt(.apiServer) { _ = try FeatureGates(program.flags.featureGates) }
        attempt(.apiServer) { try RuntimeConfig(program.flags.general.runtimeConfig).checkAllServed() }
        attempt(.apiServer) { _ = try program.flags.network.clusterEgress() }
        serve.flags.featureGates = ""
        serve.flags.general.runtimeConfig = ""
        serve.flags.network.egressSelectorConfigFile = nil
        // Exists, so that no directory is created.
        serve.dataDir = "/"
        attempt(.apiServer) { _ = try Settings(serve) }
    }

    private mutating func checkClient(_ flags: ComponentFlags, _ component: KubernetesFlag.Component) {
        attempt(component) { _ = try FeatureGates(flags.featureGates) }
        attempt(component) {
            do { _ = try flags.kubeconfig.map { try Kubeconfig(path: $0) } } catch {
                throw SettingError("--kubeconfig", "\(error)")
            }
        }
    }

    private mutating func attempt(_ component: KubernetesFlag.Component, _ body: () throws -> Void) {
        do { try body() } catch { add(error as? SettingError ?? SettingError("", "\(error)"), of: component) }
    }

    private mutating func add(_ error: SettingError, of component: KubernetesFlag.Component) {
        findings.append(Finding(.fails, "\(component.name) \(error.flag)", error.problem))
    }
}
