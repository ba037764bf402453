/// The file of `--authentication-config`: whom the server believes who clients are.
public struct AuthenticationConfiguration: Sendable {
    /// Requests without credentials.
    public struct Anonymous: Sendable, Equatable {
        public let isAllowed: Bool
        /// The only paths that they may have; empty for any.
        public let paths: Set<String>
    }

    public let issuers: [OpenIDIssuer]
    /// Nil if `--anonymous-auth` decides.
    public let anonymous: Anonymous?
}
