import Forwarding
import Logging
import PKI
import TemporaryFiles
import Testing

@testable import ControlPlane

@Suite("The validity of certificates")
struct CertificateValidityTests {
    private static let now: Int64 = 1_790_000_000

    /// - Parameter days: Relative to now.
    private func validity(_ days: ClosedRange<Int64>, use: String = "ca", name: String = "a") throws
        -> CertificateValidity
    {
        let made = try CertificateAuthority.makeSelfSigned(
            commonName: name, nowSeconds: Self.now + days.lowerBound * 86_400,
            validSeconds: (days.upperBound - days.lowerBound) * 86_400)
        return CertificateValidity(made.certificate, in: CertificateSource(use: use, path: "a.crt"))
    }

    @Test("A CA gets an earlier warning, and a short-lived certificate a later one")
    func warnings() throws {
        #expect(try validity(-3000...91).problem(now: Self.now) == nil)
        #expect(try validity(-3000...89).problem(now: Self.now)?.isInvalid == false)
        #expect(try validity(-300...31, use: "serving").problem(now: Self.now) == nil)
        #expect(try validity(-300...29, use: "serving").problem(now: Self.now)?.isInvalid == false)
        #expect(try validity(-2...1, use: "serving").problem(now: Self.now) == nil)
        #expect(try validity(-9 ... -1).problem(now: Self.now)?.isInvalid == true)
        #expect(try validity(1...3000).problem(now: Self.now)?.isInvalid == true)
    }

    @Test("A bundle counts with the best certificate of each subject, and a trust store with one")
    func bundles() throws {
        let bundle = try [validity(-9 ... -1), validity(5...900), validity(-1...500), validity(-9 ... -1, name: "b")]
        #expect(CertificateValidity.relevant(of: bundle, now: Self.now) == [bundle[2], bundle[3]])
        let store = try (Int64(0)..<11).map { try validity(-9...$0, name: "\($0)") }
        #expect(CertificateValidity.relevant(of: store, now: Self.now) == [store[10]])
    }

    @Test(
        "Client certificates from a start with a wrong clock are valid later",
        arguments: [Int64(70_000_000), 3_000_000_000])
    func wrongClock(boot: Int64) throws {
        let directory = TemporaryDirectory()
        func start(at seconds: Int64) throws -> [Certificate] {
            let identity = try ClusterIdentity(
                directory: directory.path, extraNames: [], nowSeconds: seconds,
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
            return try OutgoingIdentities(
                identity, directory: directory.path, kubelets: KubeletFiles(addressTypes: []), frontProxy: nil,
                nowSeconds: seconds
            ).identities.values.map { try Certificate(pem: $0.certificateChainPEM) }
        }
        _ = try start(at: Self.now)
        #expect(
            try start(at: boot).map { $0.notBeforeSeconds <= Self.now && Self.now < $0.notAfterSeconds } == [
                true, true,
            ])
    }
}
