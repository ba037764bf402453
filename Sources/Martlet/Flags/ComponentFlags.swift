import APIClient
import ArgumentParser
import ControlPlane

/// The flags that kube-controller-manager and kube-scheduler have in common.
struct ComponentFlags: ParsableArguments {
    @Option(help: "Kubeconfig with the API server and this program's credentials. Default: the pod's service account.")
    var kubeconfig: String?
    @Option(help: "URL of the API server, in place of the one in --kubeconfig.")
    var master: String?
    @Option(help: "Kubeconfig for the TokenReviews of clients of /metrics. Default: --kubeconfig.")
    var authenticationKubeconfig: String?
    @Option(help: "Kubeconfig for the SubjectAccessReviews of clients of /metrics. Default: --kubeconfig.")
    var authorizationKubeconfig: String?
    @Option(help: "Comma-separated paths that need no authorization.")
    var authorizationAlwaysAllowPaths: String = "/healthz,/readyz,/livez"
    @Option(help: "PEM file of CAs for the certificates of clients of /metrics.")
    var clientCaFile: String?
    @Option(help: "IP address of the health checks and metrics.")
    var bindAddress: String = "0.0.0.0"
    @Option(help: "PEM file with the serving certificate. Default: a self-signed one.")
    var tlsCertFile: String?
    @Option(help: "PEM file with the private key of --tls-cert-file.")
    var tlsPrivateKeyFile: String?
    @OptionGroup var tls: TLSFlags
    @Option(help: "Whether to act only while no other program holds this one's Lease. Default: true.")
    var leaderElect: Bool?
    @Option(help: "Name of the Lease. Default: the name of the program.")
    var leaderElectResourceName: String?
    @Option(help: "Namespace of the Lease. Default: kube-system.")
    var leaderElectResourceNamespace: String?
    @Option(help: "Time after which another program takes over a Lease that is not renewed. Default: 15s.")
    var leaderElectLeaseDuration: String?
    @Option(help: "Time after which this program stops acting if it cannot renew its Lease. Default: 10s.")
    var leaderElectRenewDeadline: String?
    @Option(help: "Interval between attempts to get or renew the Lease. Default: 2s.")
    var leaderElectRetryPeriod: String?
    @Option(help: "Feature gates to set, such as A=true,B=false.")
    var featureGates: String = ""
    @Option(help: "File that records crashes, so that an object is skipped after it has caused two. Default: none.")
    var crashHistoryFile: String?
    @Option(help: "Format of the log on standard error: text or json.")
    var loggingFormat: String = "text"
    @Option(name: .shortAndLong, help: "Log verbosity, 0 to 9.")
    var v: Int = 0

    /// Returns a Lease with what the flags change in it.
    func lease(_ configured: LeaseSettings) throws(SettingError) -> LeaseSettings {
        var lease: LeaseSettings = configured
        lease.name = leaderElectResourceName ?? lease.name
        lease.namespace = leaderElectResourceNamespace ?? lease.namespace
        lease.duration =
            try Settings.duration(leaderElectLeaseDuration, flag: "--leader-elect-lease-duration") ?? lease.duration
        lease.renewDeadline =
            try Settings.duration(leaderElectRenewDeadline, flag: "--leader-elect-renew-deadline")
            ?? lease.renewDeadline
        lease.retryPeriod =
            try Settings.duration(leaderElectRetryPeriod, flag: "--leader-elect-retry-period") ?? lease.retryPeriod
        if let problem = lease.problem {
            throw SettingError("--leader-elect-renew-deadline", "does not fit: \(problem)")
        }
        return lease
    }
}
