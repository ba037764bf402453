import APIErrors
import PKI
import Wire

/// When a certificate is valid, and what to tell an operator about it. Times are seconds since 1970.
struct CertificateValidity: Hashable, Sendable {
    let source: CertificateSource
    let subject: String
    let start: Int64
    let end: Int64

    private static let daySeconds: Int64 = 86_400
    /// A file with more subjects is a trust store, where some CA is always about to expire.
    private static let subjectsMax: Int = 10

    init(_ certificate: Certificate, in source: CertificateSource) {
        self.source = source
        subject = certificate.commonName
        start = certificate.notBeforeSeconds
        end = certificate.notAfterSeconds
    }

    /// Returns one certificate of a file for each subject, since a bundle may keep a CA's earlier certificates.
    static func relevant(of all: [CertificateValidity], now: Int64) -> [CertificateValidity] {
        func rank(_ one: CertificateValidity) -> (Int, Int64) { (one.start <= now && now <= one.end ? 1 : 0, one.end) }
        var subjects: Set<String> = []
        let best = all.sorted { rank($0) > rank($1) }.filter { subjects.insert($0.subject).inserted }
        return best.count > subjectsMax ? [best[0]] : best
    }

    /// Nil if nothing needs to be done.
    func problem(now: Int64) -> (text: String, isInvalid: Bool)? {
        let name = "the \(source.isAuthority ? "CA" : "certificate") \(subject.quoted) in \(source.path)"
        if now < start {
            return (
                "\(name) is not valid before \(Timestamp(seconds: start).rfc3339): correct the clock, or \(remedy)",
                true
            )
        }
        if now > end { return ("\(name) expired at \(Timestamp(seconds: end).rfc3339): \(remedy)", true) }
        // Tools renew a short-lived certificate late.
        let notice = min((source.isAuthority ? 90 : 30) * Self.daySeconds, (end - start) / 5)
        return end - now < notice ? ("\(name) expires at \(Timestamp(seconds: end).rfc3339): \(remedy)", false) : nil
    }

    private var remedy: String {
        "renew it\(source.reload == .atStart ? " and restart" : "") (docs/operations.md#certificate-expiry)"
    }
}
