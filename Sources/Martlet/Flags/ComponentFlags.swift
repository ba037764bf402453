import ArgumentParser

/// The flags that kube-controller-manager and kube-scheduler have in common.
struct ComponentFlags: ParsableArguments {
    @Option(help: "Kubeconfig with the API server and this program's credentials.")
    var kubeconfig: String
    @Option(help: "Has no effect: whoever asks for this program's health needs no authentication.")
    var authenticationKubeconfig: String?
    @Option(help: "Has no effect, for the same reason.")
    var authorizationKubeconfig: String?
    @Option(help: "Has no effect, for the same reason.")
    var clientCaFile: String?
    @Option(help: "Has no effect, for the same reason.")
    var requestheaderClientCaFile: String?
    @Option(help: "IP address of the health checks.")
    var bindAddress = "0.0.0.0"
    @OptionGroup var tls: TLSFlags
    @Option(help: "Whether to act only while no other program holds this one's lease.")
    var leaderElect = true
    @Option(help: "File that records crashes, so that an object is skipped after it has caused two. Default: none.")
    var crashHistoryFile: String?
    @Option(name: .shortAndLong, help: "Log verbosity, 0 to 9.")
    var v = 0
}
