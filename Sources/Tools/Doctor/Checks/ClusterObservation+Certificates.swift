extension ClusterObservation {
    private static let day: Int64 = 86_400
    private static let expiration: String = "martlet_certificate_expiration_timestamp_seconds"
    private static let rotation: String = "Rotate the CA (docs/operations.md), and distribute the new kubeconfigs."

    var certificateFindings: [Finding] {
        var all = kubeconfigCertificates
        var findings = all.compactMap {
            finding($0, at: nil, remedy: $0.isCA ? Self.rotation : "Issue a new one, or copy admin.kubeconfig again.")
        }
        for (name, metrics) in measured {
            let certificates = Self.certificates(in: metrics)
            all += certificates
            findings += certificates.compactMap {
                finding(
                    $0, at: name,
                    remedy: $0.isCA ? Self.rotation : "Replace the file, or read in the log why it is not renewed.")
            }
        }
        let next = all.min { $0.notAfter < $1.notAfter }.map {
            "the first to expire is \($0.title), in \(Phrase.duration(seconds: $0.notAfter - now))"
        }
        return findings.orOK(measured.isEmpty ? nil : next)
    }

    private static func certificates(in metrics: MetricsPage) -> [CertificateDates] {
        let starts = metrics.all("martlet_certificate_not_before_timestamp_seconds").map { ($0.labels, $0.value) }
        let startByLabels = Dictionary(starts) { first, _ in first }
        return metrics.all(expiration).map { sample in
            let use = sample["use"]
            let place = sample["file"].isEmpty ? "" : " in \(sample["file"])"
            return CertificateDates(
                title: "the \(use) certificate \"\(sample["subject"])\"\(place)",
                isCA: use == "ca" || use.hasSuffix("-ca"),
                notBefore: startByLabels[sample.labels] ?? 0, notAfter: sample.value)
        }
    }

    private func finding(_ certificate: CertificateDates, at member: String?, remedy: String) -> Finding? {
        if certificate.notBefore > now {
            return Finding(
                .problem, at: member,
                "\(certificate.title) is not valid for another \(Phrase.duration(seconds: certificate.notBefore - now))",
                remedy: "Check the clocks of this machine and the server. If they are right, replace the certificate.")
        }
        let left = certificate.notAfter - now
        // Short-lived certificates are renewed late by design.
        let lifetime = certificate.notAfter - certificate.notBefore
        guard left < min((certificate.isCA ? 90 : 30) * Self.day, lifetime / 5) else { return nil }
        let time = Phrase.duration(seconds: abs(left))
        return Finding(
            .problem, at: member, "\(certificate.title) \(left < 0 ? "expired \(time) ago" : "expires in \(time)")",
            remedy: remedy)
    }
}
