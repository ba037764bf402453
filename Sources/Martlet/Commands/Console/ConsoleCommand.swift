import ArgumentParser
import CommandSupport
import Console
import ControlPlane
import Glibc
import KubeClient
import Posix
import Scheduler
import StrategyHost
import Transport

/// `martlet console`: the cluster in the browser.
struct ConsoleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Show a cluster in the browser.",
        discussion: """
            Serves a page to the browsers of this machine, and prints its URL:

                martlet console
                http://127.0.0.1:40123/?key=...

            The page shows how full the nodes are, why pods run where they do, and which \
            nodes another scheduling strategy would free. It works with any Kubernetes \
            cluster, with the permissions of the kubeconfig's user. Anyone on this machine \
            who has the URL can use these permissions until Ctrl-C stops the console.
            """)

    @OptionGroup var cluster: KubeconfigOptions
    @Option(help: "Loopback address of the page. Port 0 selects a free port.") var listen = "127.0.0.1:0"
    @Flag(name: .customLong("no-browser"), help: "Only print the URL.") var isPrintedOnly = false
    @Flag(name: .customLong("read-only"), help: "Reject changes and terminals in pods.") var isReadOnly = false
    @Option(help: "Directory with the scheduling strategies, for forecasts on a cluster other than Martlet.")
    var pluginDir: String?
    @Option(help: ArgumentHelp("Folder of the page's files, for its development.", visibility: .hidden))
    var pageFolder: String?

    func run() async throws {
        let (host, port) = try Settings.address(listen, flag: "--listen")
        guard Self.isLoopback(host) else {
            throw SettingError("--listen", "takes a loopback address such as 127.0.0.1:8001, not \(listen)")
        }
        if let pluginDir, !Files.exists(pluginDir) {
            throw SettingError("--plugin-dir", "\(pluginDir): there is no such directory")
        }
        let config: Kubeconfig = try await cluster.load()
        let signals = Signals(endsAtHangup: true)
        let settings = ConsoleServer.Settings(
            cluster: config, address: host, port: port, isReadOnly: isReadOnly, version: Martlet.version,
            pluginDirectory: pluginDir ?? PluginLoader.installedDirectory(ofProgramIn: Files.programDirectory),
            pageFolder: pageFolder)
        let console: ConsoleServer
        do throws(TLSError) { console = try ConsoleServer(settings) } catch {
            throw SettingError("--kubeconfig", "\(error)")
        }
        let address: String
        do throws(ListenError) { address = try await console.start() } catch {
            throw SettingError("--listen", "\(listen) cannot be had: \(error.reason)")
        }
        LogOutput.writeLine(address, to: STDOUT_FILENO)
        let browser = isPrintedOnly ? nil : Browser.open(address)
        await signals.wait()
        browser?.forget()
        await console.stop()
    }

    private static func isLoopback(_ host: String) -> Bool {
        host == "localhost" || host == "::1" || host.hasPrefix("127.") && host.allSatisfy { $0 == "." || $0.isNumber }
    }
}
