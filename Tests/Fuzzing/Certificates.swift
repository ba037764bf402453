import PKI

/// A peer's certificate in DER. Martlet reads the fields of whatever OpenSSL accepts.
func feedCertificate(_ input: [UInt8]) {
    if let element = try? DERElement(parsing: input[...]) {
        promise(element.encoded == input, "an element does not encode to its input")
    }
    guard let certificate = try? Certificate(der: input) else { return }
    _ = try? CertificateFields(certificate)
}
