import APIErrors
import Authorization
import Kubernetes
import PKI

extension AdmissionRequest {
    /// Returns the decoded certificate request of a CertificateSigningRequest.
    ///
    /// - Throws: 403 if it cannot be decoded.
    func certificateRequest(
        _ object: CertificatesV1.CertificateSigningRequest
    ) throws(APIError) -> CertificateRequest {
        do throws(PKIError) { return try CertificateRequest(pem: object.spec.request) } catch {
            throw refusal("failed to parse CSR: \(error.reason)")
        }
    }

    /// Whether the caller has a verb on a signer, or on all signers of its domain.
    func isCallerAllowed(to verb: String, signer: String) -> Bool {
        let domain = signer.prefix { $0 != "/" }
        return [signer, "\(domain)/*"].contains { name in
            let asked = Attributes(
                user: operation.caller, verb: verb, apiGroup: "certificates.k8s.io",
                apiVersion: "*", resource: "signers", name: name)
            return registry.authorizer.verdict(on: asked, under: registry.policy.current).decision
                == .allow
        }
    }
}
