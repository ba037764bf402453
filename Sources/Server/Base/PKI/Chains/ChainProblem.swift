/// Why a certificate is not trusted.
public enum ChainProblem: Error, Hashable, Sendable, CustomStringConvertible {
    case unknownAuthority
    case expired
    case notYetValid
    case wrongPurpose
    case wrongName(String)
    /// A trusted CA has issued the chain, but one of its certificates breaks a rule.
    ///
    /// `reason` continues a sentence that begins with the certificate.
    case rejected(certificate: String, reason: String)
    case tooManyCandidates

    public var description: String {
        switch self {
        case .unknownAuthority: "certificate signed by unknown authority"
        case .expired: "certificate has expired"
        case .notYetValid: "certificate is not yet valid"
        case .wrongPurpose: "unsuitable certificate purpose"
        case .wrongName(let name): "certificate is not valid for \(name)"
        case .rejected(let certificate, let reason): "the certificate \(certificate) \(reason): replace it"
        case .tooManyCandidates: "too many certificates could be issuers in its chain: remove the unused ones"
        }
    }
}

/// What is wrong with one certificate, as the rest of a sentence.
package struct CertificateDefect: Error {
    static let encoding: CertificateDefect = CertificateDefect("is not encoded as RFC 5280 requires")

    let reason: String

    init(_ reason: String) { self.reason = reason }
}
