/// What a certificate may be used for, by the names of Kubernetes' CertificateSigningRequests.
public enum CertificateUsage: String, CaseIterable, Sendable {
    case signing
    case digitalSignature = "digital signature"
    case contentCommitment = "content commitment"
    case keyEncipherment = "key encipherment"
    case keyAgreement = "key agreement"
    case dataEncipherment = "data encipherment"
    case certificateSigning = "cert sign"
    case crlSigning = "crl sign"
    case encipherOnly = "encipher only"
    case decipherOnly = "decipher only"
    case any
    case serverAuthentication = "server auth"
    case clientAuthentication = "client auth"
    case codeSigning = "code signing"
    case emailProtection = "email protection"
    case smime = "s/mime"
    case ipsecEndSystem = "ipsec end system"
    case ipsecTunnel = "ipsec tunnel"
    case ipsecUser = "ipsec user"
    case timestamping
    case ocspSigning = "ocsp signing"
    case microsoftSGC = "microsoft sgc"
    case netscapeSGC = "netscape sgc"

    /// The extension of a certificate that has the usage.
    enum Extension { case keyUsage, extendedKeyUsage }

    /// The extension, and the usage's name in OpenSSL's configuration files.
    var encoding: (part: Extension, name: String) {
        switch self {
        case .signing, .digitalSignature: (.keyUsage, "digitalSignature")
        case .contentCommitment: (.keyUsage, "nonRepudiation")
        case .keyEncipherment: (.keyUsage, "keyEncipherment")
        case .keyAgreement: (.keyUsage, "keyAgreement")
        case .dataEncipherment: (.keyUsage, "dataEncipherment")
        case .certificateSigning: (.keyUsage, "keyCertSign")
        case .crlSigning: (.keyUsage, "cRLSign")
        case .encipherOnly: (.keyUsage, "encipherOnly")
        case .decipherOnly: (.keyUsage, "decipherOnly")
        case .any: (.extendedKeyUsage, "anyExtendedKeyUsage")
        case .serverAuthentication: (.extendedKeyUsage, "serverAuth")
        case .clientAuthentication: (.extendedKeyUsage, "clientAuth")
        case .codeSigning: (.extendedKeyUsage, "codeSigning")
        case .emailProtection, .smime: (.extendedKeyUsage, "emailProtection")
        case .ipsecEndSystem: (.extendedKeyUsage, "ipsecEndSystem")
        case .ipsecTunnel: (.extendedKeyUsage, "ipsecTunnel")
        case .ipsecUser: (.extendedKeyUsage, "ipsecUser")
        case .timestamping: (.extendedKeyUsage, "timeStamping")
        case .ocspSigning: (.extendedKeyUsage, "OCSPSigning")
        case .microsoftSGC: (.extendedKeyUsage, "msSGC")
        case .netscapeSGC: (.extendedKeyUsage, "nsSGC")
        }
    }
}
