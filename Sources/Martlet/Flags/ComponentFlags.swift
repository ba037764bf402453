import APIClient
import ArgumentParser
import CommandSupport
import ControlPlane

/// The flags that kube-controller-manager and kube-scheduler have in common.
struct ComponentFlags: ParsableArguments {
    @Option(help: "Kubeconfig with the API server's address and credentials. Default: the pod's service account.")
    var kubeconfig: String?
    @Option(help: "URL of the API server. Overrides the URL in --kubeconfig.")
    var master: String?
    @Option(help: "Kubeconfig for delegated authentication of /metrics clients. Default: the pod's account.")
    var authenticationKubeconfig: String?
    @Option(help: "Kubeconfig for delegated authorization of /metrics clients. Default: the pod's account.")
    var authorizationKubeconfig: String?
    @Option(help: "Comma-separated paths that need no authorization.")
    var authorizationAlwaysAllowPaths: String = "/healthz,/readyz,/livez"
    @Option(help: "PEM file of CAs that verify the certificates of /metrics clients.")
    var clientCaFile: String?
    @Option(help: "IP address of the health checks and metrics.")
    var bindAddress: String = "0.0.0.0"
    @Option(help: "PEM file with the serving certificate. Default: a self-signed one.")
    var tlsCertFile: String?
    @Option(help: "PEM file with the private key of --tls-cert-file.")
    var tlsPrivateKeyFile: String?
    @OptionGroup var tls: TLSFlags
    @Option(help: "Whether to use leader election. Default: true.")
    var leaderElect: Bool?
    @Option(help: "Name of the Lease. Default: the component's name.")
    var leaderElectResourceName: String?
    @Option(help: "Namespace of the Lease. Default: kube-system.")
    var leaderElectResourceNamespace: String?
    @Option(help: "How long other candidates wait before they take over a Lease that is not renewed. Default: 15s.")
    var leaderElectLeaseDuration: String?
    @Option(help: "How long the leader tries to renew its Lease before it stops leading. Default: 10s.")
    var leaderElectRenewDeadline: String?
    @Option(help: "Interval between attempts to acquire or renew the Lease. Default: 2s.")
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
            try Duration(flag: "--leader-elect-lease-duration", ifSet: leaderElectLeaseDuration) ?? lease.duration
        lease.renewDeadline =
            try Duration(flag: "--leader-elect-renew-deadline", ifSet: leaderElectRenewDeadline)
            ?? lease.renewDeadline
        lease.retryPeriod =
            try Duration(flag: "--leader-elect-retry-period", ifSet: leaderElectRetryPeriod) ?? lease.retryPeriod
        if let problem = lease.problem {
            throw SettingError("--leader-elect-renew-deadline", "does not fit: \(problem)")
        }
        return lease
    }
}
