import Forwarding

/// The files of `--requestheader-client-ca-file` and `--proxy-client-cert-file`.
package struct FrontProxyFiles: Sendable {
    /// Nil if the server makes a certificate of its own.
    var identity: HTTPForwarder.Identity?
    var authorityPEM: [UInt8]

    package init(identity: HTTPForwarder.Identity?, authorityPEM: [UInt8]) {
        self.identity = identity
        self.authorityPEM = authorityPEM
    }
}
