import APIErrors
import Encodings
internal import Kubernetes
internal import Wire

enum CertificateRequestRules {
    static let kinds = [
        KindRules(CertificatesV1.CertificateSigningRequest.self) { request in
            request.names = Syntax.pathSegment
            request.checks = [
                checks(CertificatesV1.CertificateSigningRequest.self, .each("spec")),
                checks(CertificatesV1.CertificateSigningRequestSpec.self, .rule(checkSpec)),
            ]
            request.checksWholeUpdate = false
            request.prepareForCreate = create
            request.prepareForUpdate = update
            request.checkUpdate = { new, old, subresource, errors in
                if subresource == "approval" { checkStatus(new, old, canDecide: true, &errors) }
            }
            request.checkStatus = { new, old, errors in checkStatus(new, old, canDecide: false, &errors) }
        }
    ]

    @Sendable private static func create(
        _ request: inout CertificatesV1.CertificateSigningRequest, _ context: ValidationContext
    ) {
        request.spec.username = context.requester.name
        request.spec.uid = context.requester.uid
        request.spec.groups = context.requester.groups
        request.spec.extra = context.requester.extra
    }

    /// Who asked cannot be changed; approval writes conditions, status the certificate.
    @Sendable private static func update(
        _ new: inout CertificatesV1.CertificateSigningRequest,
        _ old: CertificatesV1.CertificateSigningRequest, _ subresource: String?,
        _ context: ValidationContext
    ) {
        new.spec = old.spec
        if subresource != nil { keepTimes(&new.status, old.status, now: context.now) }
        guard subresource == "approval" else { return }
        let conditions = new.status.conditions
        new.status = old.status
        new.status.conditions = conditions
    }

    /// Gives new conditions the time of the request.
    private static func keepTimes(
        _ new: inout CertificatesV1.CertificateSigningRequestStatus,
        _ old: CertificatesV1.CertificateSigningRequestStatus, now: Timestamp
    ) {
        let known = old.conditions.indexed { [$0.type, $0.status] }
        new.conditions.updateEach { condition in
            let before = known[[condition.type, condition.status]]
            condition.lastUpdateTime = condition.lastUpdateTime ?? now
            condition.lastTransitionTime = condition.lastTransitionTime ?? before?.lastTransitionTime ?? now
        }
    }

    // MARK: Checks

    private static let usages = [
        "any", "cert sign", "client auth", "code signing", "content commitment", "crl sign",
        "data encipherment", "decipher only", "digital signature", "email protection",
        "encipher only", "ipsec end system", "ipsec tunnel", "ipsec user", "key agreement",
        "key encipherment", "microsoft sgc", "netscape sgc", "ocsp signing", "s/mime",
        "server auth", "signing", "timestamping",
    ]

    @Sendable private static func checkSpec(
        _ spec: CertificatesV1.CertificateSigningRequestSpec, _ errors: inout ErrorCollector
    ) {
        // Text may precede the block, as `openssl req -text` writes it.
        if PEMText(spec.request, isLenient: false).labels.first != "CERTIFICATE REQUEST" {
            errors.invalid(
                "request", JSONValue(spec.request.value),
                "PEM block type must be CERTIFICATE REQUEST")
        } else if let problem = errors.context.signatureProblem(spec.request) {
            errors.invalid("request", JSONValue(spec.request.value), problem)
        }
        if spec.usages.isEmpty { errors.required("usages") }
        errors.each("usages", of: spec.usages) { errors, usage in
            if !usages.contains(usage) { errors.notSupported(nil, usage, usages) }
        }
        var seen: TextSet = []
        errors.each("usages", of: spec.usages) { if !seen.insert($1).inserted { $0.duplicate(nil, $1) } }
        signer(spec.signerName, &errors)
        if let seconds = spec.expirationSeconds, seconds < 600 {
            errors.invalid(
                "expirationSeconds", seconds,
                "may not specify a duration less than 600 seconds (10 minutes)")
        }
    }

    private static func signer(_ name: String, _ errors: inout ErrorCollector) {
        if name.isEmpty { return errors.required("signerName") }
        if name == "kubernetes.io/legacy-unknown" {
            return errors.invalid(
                "signerName", name,
                "the legacy signerName is not allowed via this API version")
        }
        let parts = name.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, !parts[1].isEmpty else {
            return errors.invalid(
                "signerName", name,
                "must be a fully qualified domain and path of the form 'example.com/signer-name'")
        }
        errors.invalid("signerName", name, Syntax.dnsSubdomain(String(parts[0])))
        if parts[0].split(separator: ".").count < 2 {
            errors.invalid(
                "signerName", name,
                "should be a domain with at least two segments separated by dots")
        }
    }

    // MARK: Status and approval

    private static let decisions = ["Approved", "Denied", "Failed"]

    /// Approval writes the decision, status the certificate and what went wrong.
    private static func checkStatus(
        _ new: CertificatesV1.CertificateSigningRequest, _ old: CertificatesV1.CertificateSigningRequest,
        canDecide: Bool, _ errors: inout ErrorCollector
    ) {
        errors.at("status") { errors in
            conditions(new.status.conditions, &errors)
            if new.status.certificate != old.status.certificate, !new.status.certificate.isEmpty,
                let problem = PEMText(new.status.certificate, isLenient: false).certificateProblem
            {
                errors.invalid("certificate", "<certificate data>", problem)
            }
            for type in decisions {
                let now = new.status.conditions.filter { $0.type == type }
                let before = old.status.conditions.filter { $0.type == type }
                if now.count < before.count {
                    errors.forbidden("conditions", "updates may not remove a condition of type \(type.goQuoted)")
                } else if canDecide || type == "Failed" || now == before {
                    continue
                } else {
                    let change = now.count > before.count ? "add" : "modify"
                    errors.forbidden("conditions", "updates may not \(change) a condition of type \(type.goQuoted)")
                }
            }
            if !old.status.certificate.isEmpty, new.status.certificate != old.status.certificate {
                errors.forbidden("certificate", "updates may not modify existing certificate content")
            }
        }
    }

    private static func conditions(
        _ conditions: [CertificatesV1.CertificateSigningRequestCondition], _ errors: inout ErrorCollector
    ) {
        var seen: Set<String> = []
        errors.each("conditions", of: conditions) { errors, condition in
            let type = condition.type
            if type.isEmpty { errors.required("type") }
            if condition.status.isEmpty {
                errors.required("status")
            } else {
                let supported = decisions.contains(type) ? ["True"] : ["False", "True", "Unknown"]
                errors.oneOf(supported, "status", condition.status)
            }
            if !seen.insert(type).inserted { errors.duplicate("type", type) }
        }
        let last = conditions.last { ["Approved", "Denied"].contains($0.type) }
        if let last, seen.isSuperset(of: ["Approved", "Denied"]) {
            errors.invalid("conditions", last.type, "Approved and Denied conditions are mutually exclusive")
        }
    }
}
