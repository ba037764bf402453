/// The credentials of a request.
public struct Credentials: Sendable {
    /// The subject of a client certificate that was verified against the CA for clients.
    public struct CertificateSubject: Hashable, Sendable {
        /// CN, the user's name.
        public var commonName: String
        /// All O, the user's groups.
        public var organizations: [String]
        /// The values of the attribute for the user's uid, of which there may be one.
        public var userIDs: [String]
        /// SHA-256 of the certificate in hexadecimal, which identifies the credential.
        public var fingerprint: String
        /// Seconds since 1970 at which the certificate expires; nil for never.
        public var notAfterSeconds: Int64?

        public init(
            commonName: String, organizations: [String] = [], userIDs: [String] = [], fingerprint: String = "",
            notAfterSeconds: Int64? = nil
        ) {
            self.userIDs = userIDs
            self.notAfterSeconds = notAfterSeconds
            self.commonName = commonName
            self.organizations = organizations
            self.fingerprint = fingerprint
        }
    }

    public let certificate: CertificateSubject?
    /// The user of the certificate; nil if it names none.
    let certifiedUser: UserInfo?
    /// The user whom a front proxy names, which is believed.
    public var proxiedUser: UserInfo?
    /// Whether the client sent an invalid certificate: expired, or signed by another CA.
    public var hasRefusedCertificate: Bool
    /// The header `Authorization`.
    public let authorization: String?
    /// The token of `Bearer TOKEN` in the header `Authorization`: the text between the first space and the next one.
    /// Nil if it is empty or the header has another scheme.
    let bearerToken: String?
    /// The warning for a client whose token is ignored because more than one space precedes it.
    public let warning: String?

    public init(
        certificate: CertificateSubject? = nil, hasRefusedCertificate: Bool = false,
        authorization: String? = nil
    ) {
        (self.certificate, certifiedUser) = (certificate, certificate?.user)
        self.hasRefusedCertificate = hasRefusedCertificate
        self.authorization = authorization
        let parts = authorization.map(Self.parts) ?? []
        guard parts.count >= 2, parts[0].lowercased() == "bearer" else {
            (bearerToken, warning) = (nil, nil)
            return
        }
        bearerToken = parts[1].isEmpty ? nil : String(parts[1])
        warning =
            parts.count == 3 && parts[1].isEmpty
            ? "the provided Authorization header contains extra space before the bearer token, and is ignored" : nil
    }

    /// The scheme, the text up to the next space, and the rest, as far as they are there.
    private static func parts(of authorization: String) -> [Substring] {
        var header = authorization.drop(while: \.isWhitespace)
        while header.last?.isWhitespace == true { header.removeLast() }
        return header.utf8.split(separator: UInt8(ascii: " "), maxSplits: 2, omittingEmptySubsequences: false)
            .map(Substring.init)
    }
}

extension Credentials.CertificateSubject {
    /// Whether a uid is empty or one of several, so that the certificate is good for no user.
    var isAmbiguous: Bool { !commonName.isEmpty && (userIDs.count > 1 || userIDs == [""]) }

    /// Nil if the certificate has no user name.
    var user: UserInfo? {
        guard !commonName.isEmpty, !isAmbiguous else { return nil }
        let extra =
            fingerprint.isEmpty
            ? [:] : [UserInfo.ExtraKey.credentialID: ["X509SHA256=\(fingerprint)"]]
        return UserInfo(name: commonName, uid: userIDs.first ?? "", groups: organizations, extra: extra).authenticated
    }
}
