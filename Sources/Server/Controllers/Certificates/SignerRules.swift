import Kubernetes
import PKI
import Wire

/// The signers that this cluster's CA signs for, and what each of them accepts.
enum Signer: String, CaseIterable {
    /// Client certificates for any user.
    case client = "kubernetes.io/kube-apiserver-client"
    /// Client certificates of nodes.
    case nodeClient = "kubernetes.io/kube-apiserver-client-kubelet"
    /// Certificates of nodes as servers.
    case nodeServing = "kubernetes.io/kubelet-serving"
    /// Everything, for requests from before there were signers.
    case legacy = "kubernetes.io/legacy-unknown"

    /// Returns why the signer refuses a request; nil if it accepts it.
    func objection(to subject: CertificateRequest.Subject, usages: [String]) -> String? {
        switch self {
        case .client: Self.objectionOfClient(usages)
        case .nodeClient: subject.objectionOfNodeClient ?? Self.objectionOfNode(usages, "client auth")
        case .nodeServing: subject.objectionOfNodeServer ?? Self.objectionOfNode(usages, "server auth")
        case .legacy: nil
        }
    }

    private static func objectionOfClient(_ usages: [String]) -> String? {
        let allowed = ["digital signature", "key encipherment", "client auth"]
        if let other = usages.first(where: { !allowed.contains($0) }) {
            return "invalid usage for client certificate: \(other)"
        }
        return usages.contains("client auth")
            ? nil : "missing required usage for client certificate: client auth"
    }

    /// A certificate without an RSA key needs no key encipherment.
    private static func objectionOfNode(_ usages: [String], _ purpose: String) -> String? {
        let least: Set = ["digital signature", purpose]
        let most = least.union(["key encipherment"])
        return [least, most].contains(Set(usages))
            ? nil : "usages did not match [\(most.sorted().joined(separator: " "))]"
    }
}

extension CertificateRequest.Subject {
    private var objectionOfNode: String? {
        organizations == ["system:nodes"] ? nil : "subject organization is not system:nodes"
    }

    private var objectionOfName: String? {
        commonName.hasPrefix("system:node:")
            ? nil : "subject common name does not begin with system:node:"
    }

    fileprivate var objectionOfNodeClient: String? {
        if let objectionOfNode { return objectionOfNode }
        for name in alternativeNames { return "\(name.kind) subjectAltNames are not allowed" }
        return objectionOfName
    }

    fileprivate var objectionOfNodeServer: String? {
        if let objectionOfNode { return objectionOfNode }
        let kinds = alternativeNames.map(\.kind)
        guard kinds.contains(where: ["DNS", "IP"].contains) else { return "DNS or IP subjectAltName is required" }
        if let other = kinds.first(where: { !["DNS", "IP"].contains($0) }) {
            return "\(other) subjectAltNames are not allowed"
        }
        return objectionOfName
    }
}

extension CertificateRequest.AlternativeName {
    fileprivate var kind: String {
        switch self {
        case .dns: "DNS"
        case .address: "IP"
        case .email: "Email"
        case .uri: "URI"
        case .other: "Other"
        }
    }
}

extension CertificatesV1.CertificateSigningRequest {
    /// Whether somebody has approved or denied the request.
    var isDecided: Bool { status.conditions.contains { ["Approved", "Denied"].contains($0.type) } }
}
