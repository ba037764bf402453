import APIClient
import CaseFiles
import Kubernetes
import PKI
import Testing
import Wire

@testable import Controllers

@Suite("A request for a certificate")
struct CertificateTests {
    private static let now = Timestamp(seconds: 1_790_000_000)
    private static let day = Duration.seconds(24 * 3600)

    @Test("is signed if the signer permits it", arguments: try Case.load("certificates"))
    func isJudged(_ example: Case) throws {
        #expect(try CertificateScript(example.script).answer() == example.expected)
    }

    @Test("is left alone until it is approved, and after it is answered")
    func waits() throws {
        let authority = try Self.makeAuthority()
        for conditions in [[], ["Denied"], ["Approved", "Failed"]] {
            let write = try CertificateSigner.write(
                Self.request(conditions), authority, longest: Self.day, now: Self.now)
            #expect(write == nil)
        }
        var signed = Self.request(["Approved"])
        signed.status.certificate = .init([1])
        #expect(try CertificateSigner.write(signed, authority, longest: Self.day, now: Self.now) == nil)
    }

    @Test("is answered with a certificate for the time that was asked for")
    func signed() throws {
        let authority = try Self.makeAuthority()
        var request = Self.request(["Approved"])
        request.spec.expirationSeconds = 3600
        let write = try CertificateSigner.write(request, authority, longest: Self.day, now: Self.now)
        guard case .updatePart(let tree, "status")? = write else { return #expect(Bool(false)) }
        let answer = try #require(CertificatesV1.CertificateSigningRequest(tree)).status.certificate
        let certificate = try Certificate(pem: Array(answer))
        #expect(certificate.commonName == "dev")
        #expect(certificate.notAfterSeconds == Self.now.seconds + 3600)
        #expect(try certificate.isSigned(by: authority.certificate))
    }

    @Test("that cannot be read has failed, and says why")
    func unreadable() throws {
        var request = Self.request(["Approved"])
        request.spec.request = .init(Array("no PEM".utf8))
        let write = try CertificateSigner.write(
            request, Self.makeAuthority(), longest: Self.day, now: Self.now)
        guard case .updatePart(let tree, "status")? = write else { return #expect(Bool(false)) }
        let failure = try #require(CertificatesV1.CertificateSigningRequest(tree)).status.conditions.last
        #expect(failure?.type == "Failed" && failure?.reason == "SignerValidationFailure")
        #expect(failure?.message == "PEM block type must be CERTIFICATE REQUEST")
    }

    @Test("gets at least ten minutes, and at most what the cluster allows")
    func times() {
        for (asked, seconds) in [(nil, 86_400), (60, 600), (7200, 7200), (1 << 31, 86_400)] as [(Int?, Int64)] {
            #expect(CertificateSigner.validSeconds(asked: asked, longest: Self.day) == seconds)
        }
    }

    @Test("is deleted an hour after its answer, and after a day without one")
    func cleaned() {
        for (conditions, isIssued, hours) in [
            ([], false, 24), (["Approved"], false, 24), (["Approved"], true, 1), (["Denied"], false, 1),
            (["Approved", "Failed"], false, 1),
        ] {
            var request = Self.request(conditions)
            if isIssued { request.status.certificate = .init([1]) }
            let end = Self.now + .seconds(hours * 3600)
            #expect(CertificateCleaner.decide(request, now: Self.now).requeueAfter == end - Self.now)
            guard case .delete? = CertificateCleaner.decide(request, now: end).writes.first else {
                Issue.record("\(conditions) stays")
                continue
            }
        }
    }

    private static func makeAuthority() throws -> CertificateAuthority {
        try .makeSelfSigned(commonName: "ca", nowSeconds: now.seconds, validSeconds: 365 * 86_400)
    }

    private static func request(_ conditions: [String]) -> CertificatesV1.CertificateSigningRequest {
        CertificatesV1.CertificateSigningRequest {
            $0.metadata.name = "dev"
            $0.metadata.creationTimestamp = now
            $0.spec.signerName = "kubernetes.io/kube-apiserver-client"
            $0.spec.usages = ["client auth"]
            $0.spec.request = .init(Array(developer.utf8))
            $0.status.conditions = conditions.map { type in
                CertificatesV1.CertificateSigningRequestCondition {
                    $0.type = type
                    $0.status = "True"
                    $0.lastUpdateTime = now
                }
            }
        }
    }

    /// O=devs, O=ops, CN=dev
    static let developer = """
        -----BEGIN CERTIFICATE REQUEST-----
        MIHnMIGNAgEAMCsxDTALBgNVBAoMBGRldnMxDDAKBgNVBAoMA29wczEMMAoGA1UE
        AwwDZGV2MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEtr73o43SuFN0ld97kp2s
        zPYEUvCg01EDnH8qBE0hyyW2Y6NEOo48LFrEG7pD0RXiXcOLklaFRpjK8IyaQFA9
        BKAAMAoGCCqGSM49BAMCA0kAMEYCIQCavh6Foj3pvFczvBNyAUdC70TKqGuHBrDD
        nChsRF7gcwIhAIrRHfhSsu9L5/d0Z41jDQ66BMaeH0ajvW3qtmM6ClLM
        -----END CERTIFICATE REQUEST-----

        """
}

private struct CertificateScript {
    private var signer = ""
    private var user = ""
    private var subject = CertificateRequest.Subject(commonName: "")
    private var usages: [String] = []

    init(_ lines: [Line]) {
        for line in lines {
            let rest = line.words.dropFirst().joined(separator: " ")
            switch line.verb {
            case "request": (signer, user) = ("kubernetes.io/\(line.name)", line["by"] ?? "")
            case "subject":
                for part in line.text.split(separator: " ").dropFirst() {
                    if part.hasPrefix("O=") { subject.organizations.append(String(part.dropFirst(2))) }
                    if part.hasPrefix("CN=") { subject.commonName = String(part.dropFirst(3)) }
                }
            case "dns": subject.alternativeNames.append(.dns(rest))
            case "email": subject.alternativeNames.append(.email(rest))
            case "address":
                subject.alternativeNames.append(.address(rest.split(separator: ".").compactMap { UInt8($0) }))
            case "usage": usages.append(rest)
            default: Issue.record("no such line: \(line.verb)")
            }
        }
    }

    func answer() throws -> [String] {
        let signer = try #require(Signer(rawValue: signer))
        if let objection = signer.objection(to: subject, usages: usages) { return ["refused: \(objection)"] }
        guard signer == .nodeClient else { return ["signed"] }
        let rights = CertificateApprover.rights(for: subject, usages: usages, by: user)
        return ["signed", "enough: \(rights.map(\.rawValue).joined(separator: " "))"]
    }
}
