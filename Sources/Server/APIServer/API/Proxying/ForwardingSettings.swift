/// How the server reaches others.
public struct ForwardingSettings: Sendable {
    /// Nil in tests that reach no other server.
    public var forwarder: (any RequestForwarder)?
    /// kube-apiserver's `--kubelet-preferred-address-types`.
    public var kubeletAddressTypes = ["InternalIP", "ExternalIP", "Hostname"]

    public init(forwarder: (any RequestForwarder)? = nil) { self.forwarder = forwarder }
}
