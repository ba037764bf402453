import PKI

extension CertificateAuthority {
    /// The validity of certificates that are issued once at a start: the CA's own, because the clock may still be wrong.
    var ownValidity: (start: Int64, seconds: Int64) {
        (certificate.notBeforeSeconds, certificate.notAfterSeconds - certificate.notBeforeSeconds)
    }
}
