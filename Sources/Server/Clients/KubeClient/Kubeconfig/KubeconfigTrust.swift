import Posix
import Wire

/// What a kubeconfig may make a command do, which depends on how the command has found it.
enum KubeconfigTrust {
    /// The user has named the file as a kubeconfig, or it is kubectl's default.
    case named
    /// The user has named the file, but may take it for a dump.
    case recognized
    /// The file is in the working directory, which may be somebody else's checkout.
    case workingDirectory

    /// Throws if the file would run a command, use the user's other credentials, or send objects to another machine.
    func check(cluster: KubeconfigEntry, user: KubeconfigEntry) throws(KubeconfigError) {
        guard self != .named else { return }
        if try user.entry("exec") != nil { throw rejection("runs a command (exec)") }
        if try user.text("tokenFile") != nil { throw rejection("sends another file (tokenFile)") }
        guard self == .workingDirectory else { return }
        if try user.text("client-key") != nil { throw rejection("uses another file (client-key)") }
        if try cluster.text("proxy-url") != nil { throw rejection("uses a proxy (proxy-url)") }
        guard ServerURL.isThisMachine(try ServerURL(of: cluster).host) else {
            throw rejection("names a server on another machine")
        }
    }

    private func rejection(_ action: String) -> KubeconfigError {
        KubeconfigError(
            self == .recognized
                ? "it is a kubeconfig that \(action): if you trust it, add --context or list it in KUBECONFIG"
                : "\(Kubeconfig.localPath) \(action): if you trust it, name it with --kubeconfig or KUBECONFIG")
    }
}

extension ServerURL {
    /// Whether traffic to a host stays on this machine. Resolves no name.
    public static func isThisMachine(_ host: String) -> Bool {
        host == "localhost" || IPAddress(host)?.isLoopback == true || Files.hostAddresses.contains(host)
    }
}
