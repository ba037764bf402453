extension TLSConfiguration {
    /// The default certificate chain, and then those for certain names.
    package var chainsPEM: [[UInt8]] { [certificateChainPEM] + named.map(\.chainPEM) }

    /// Throws what a server would at its start.
    package func check() throws(TLSError) { _ = try TLSContext.server(self) }
}

extension ClientTLSConfiguration {
    /// Throws what a client would before it connects.
    package func check() throws(TLSError) {
        _ = try TLSContext.client(
            serverCAsPEM: serverCAsPEM, chainPEM: certificateChainPEM, keyPEM: privateKeyPEM, verifiesServer: false)
    }
}
