import PKI
import Testing

@Suite("Certificates")
struct CertificateTests {
    static let nowSeconds: Int64 = 1_790_000_000
    static let yearSeconds: Int64 = 365 * 86_400

    static func makeCA() throws -> CertificateAuthority {
        try .makeSelfSigned(
            commonName: "martlet-ca", nowSeconds: nowSeconds,
            validSeconds: 10 * yearSeconds)
    }

    @Test("A new CA vouches for itself")
    func selfSigned() throws {
        let authority = try Self.makeCA()
        #expect(authority.certificate.isCA)
        #expect(authority.certificate.commonName == "martlet-ca")
        #expect(try authority.certificate.isSigned(by: authority.certificate))
        #expect(authority.certificate.notAfterSeconds == Self.nowSeconds + 10 * Self.yearSeconds)
    }

    @Test("A CA that was made anew for the same key has signed what bears its name, and nothing else")
    func renewedCA() throws {
        let authority = try Self.makeCA()
        let certificate = try authority.issueClient(
            commonName: "admin", organizations: [], key: authority.key.publicKey,
            nowSeconds: Self.nowSeconds, validSeconds: 60)
        for (name, isSigned) in [("martlet-ca", true), ("other-ca", false)] {
            let renewed = try CertificateAuthority.makeSelfSigned(
                commonName: name, key: authority.key, nowSeconds: Self.nowSeconds + 60,
                validSeconds: Self.yearSeconds)
            #expect(try certificate.isSigned(by: renewed.certificate) == isSigned)
        }
        #expect(try !certificate.isSigned(by: Self.makeCA().certificate))
    }

    @Test("A server's certificate is for its names and addresses, and for no others")
    func server() throws {
        let authority = try Self.makeCA()
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueServer(
            commonName: "martlet",
            names: ["localhost", "kubernetes.default.svc", "127.0.0.1", "::1"],
            key: key.publicKey, nowSeconds: Self.nowSeconds, validSeconds: Self.yearSeconds)
        #expect(try certificate.isSigned(by: authority.certificate))
        #expect(certificate.belongs(to: key))
        #expect(!certificate.isCA)
        for name in ["localhost", "kubernetes.default.svc", "127.0.0.1", "::1"] {
            #expect(certificate.isValid(forServer: name))
        }
        #expect(!certificate.isValid(forServer: "kubernetes"))
        #expect(!certificate.isValid(forServer: "127.0.0.2"))
    }

    @Test("A certificate works with its own key, and says what is wrong with another")
    func keyPair() throws {
        let certificate = try Self.makeCA().certificate
        let authority = try Self.makeCA()
        #expect(try authority.certificate.problem(withKey: authority.key.pem()) == nil)
        #expect(
            try certificate.problem(withKey: authority.key.pem()) == "private key does not match public key")
        #expect(
            try certificate.problem(withKey: PrivateKey.makeRSA().pem())
                == "private key type does not match public key type")
        #expect(throws: PKIError.self) { try certificate.problem(withKey: certificate.pem()) }
    }

    @Test("A client's certificate carries user and groups, in order")
    func client() throws {
        let authority = try Self.makeCA()
        let certificate = try authority.issueClient(
            commonName: "admin", organizations: ["system:masters", "öps"],
            key: try PrivateKey.makeP256().publicKey, nowSeconds: Self.nowSeconds,
            validSeconds: Self.yearSeconds)
        let read = try Certificate(pem: certificate.pem())
        #expect(read.commonName == "admin")
        #expect(read.organizations == ["system:masters", "öps"])
        #expect(read.notAfterSeconds == Self.nowSeconds + Self.yearSeconds)
        #expect(try read.der() == certificate.der())
    }

    @Test("A member's certificate says so, and no client can have one that does")
    func member() throws {
        let authority = try Self.makeCA()
        let key = try PrivateKey.makeP256()
        let certificate = try authority.issueMember(
            name: "n1", key: key.publicKey, nowSeconds: Self.nowSeconds,
            validSeconds: Self.yearSeconds)
        #expect(try certificate.isSigned(by: authority.certificate))
        #expect(certificate.commonName == "n1")
        #expect(certificate.organizations == ["martlet:members"])
        #expect(!certificate.isCA)
        let refusal = PKIError.unsupported("martlet:members is for members alone")
        #expect(throws: refusal) {
            try authority.issueClient(
                commonName: "n1", organizations: ["dev", "martlet:members"], key: key.publicKey,
                nowSeconds: Self.nowSeconds, validSeconds: Self.yearSeconds)
        }
    }

    @Test("A name can't smuggle in another one", arguments: ["a,DNS:b", "a\nb", "", "a b", "ä"])
    func badNames(name: String) throws {
        let authority = try Self.makeCA()
        #expect(throws: PKIError.self) {
            try authority.issueServer(
                commonName: "x", names: [name], key: authority.key.publicKey,
                nowSeconds: Self.nowSeconds, validSeconds: 60)
        }
    }

    @Test("A CA comes back from its files; another key is refused")
    func fromFiles() throws {
        let authority = try Self.makeCA()
        let certificate = try Certificate(pem: authority.certificate.pem())
        let key = try PrivateKey(pem: authority.key.pem())
        _ = try CertificateAuthority(certificate: certificate, key: key)
        #expect(throws: PKIError.unsupported("the key does not belong to the CA's certificate")) {
            try CertificateAuthority(certificate: certificate, key: PrivateKey.makeP256())
        }
    }

    @Test("Files and bundles skip the same blocks")
    func skippedBlocks() throws {
        let good = String(decoding: try Self.makeCA().certificate.pem(), as: UTF8.self)
        let lines = good.split(separator: "\n").map(String.init)
        let spaced = lines.joined(separator: "\r\n\n") + "\n"
        let withHeaders = ([lines[0], "A: b", ""] + lines.dropFirst() + [""]).joined(separator: "\n")
        let glued = lines.joined(separator: "\n") + good
        let cases: [(String, Int, [Int])] = [
            (spaced, 2, []), (withHeaders, 1, [1]), (glued, 1, [1, lines.count]), ("\(good.prefix(99))\n", 1, [1]),
            (" \(good)", 1, [1]), (lines.joined(separator: "\r\r\n") + "\0\n", 2, []),
            ("# \(good)", 1, []), ("// \(good)", 1, []),
        ]
        for (text, count, skipped) in cases {
            let pem = Array((text + good).utf8)
            #expect(try Certificate.all(pem: pem).count == count)
            #expect(Certificate.readable(inBundle: pem).count == count)
            #expect(Certificate.skippedLines(in: pem) == skipped)
        }
    }

    @Test("A key and an own chain may have blank lines and headers", arguments: ["\n\n", "\nA: b\n\n"])
    func unusualBlocks(firstLineEnd: String) throws {
        func changed(_ pem: [UInt8]) -> [UInt8] {
            let text = String(decoding: pem, as: UTF8.self)
            let spaced: String = text.replacing("\n", with: "\r\n\n").replacing(
                "\r\n\n", with: firstLineEnd, maxReplacements: 1)
            return Array("\u{feff}\(spaced)".utf8)
        }
        let authority = try Self.makeCA()
        let chain: [UInt8] = try changed(authority.certificate.pem())
        let key: [UInt8] = try changed(authority.key.pem())
        #expect(try Certificate(leafOf: chain).belongs(to: PrivateKey(pem: key)))
        #expect(Certificate.skippedLines(in: chain, isChain: true).isEmpty)
        #expect(try PublicKey.all(pem: key).map { try $0.keyID() } == [authority.key.publicKey.keyID()])
    }

    @Test("A damaged key is named by its line")
    func damagedKey() throws {
        let pem: [UInt8] = try [0x0a] + PrivateKey.makeP256().pem().dropLast(40)
        #expect(throws: PKIError.unreadable("no PEM private key: the block in line 2 is damaged")) {
            try PrivateKey(pem: pem)
        }
    }

    @Test("However a key is cut or glued, it is not published, and takes no certificate along")
    func withoutKeys() throws {
        let authority = try Self.makeCA()
        let (good, key) = (try authority.certificate.pem(), try authority.key.pem())
        let forms: [[UInt8]] = [key, good.dropLast() + key, key.prefix(120) + [10], Array(key.dropFirst(28))]
        for form in forms { #expect(try Certificate.withoutKeys(good + form + good) == good + good) }
    }

    @Test("Damaged PEM is an error, never a trap")
    func damagedPEM() throws {
        let pem = try Self.makeCA().certificate.pem()
        for index in pem.indices {
            for byte: UInt8 in [0, 10, 45, 65, 255] {
                var bytes = pem
                bytes[index] = byte
                do throws(PKIError) {
                    for found in try Certificate.all(pem: bytes) { _ = found.commonName }
                } catch {}
            }
        }
        #expect(throws: PKIError.self) { try Certificate(pem: []) }
        #expect(throws: PKIError.self) { try PrivateKey(pem: Array("nonsense".utf8)) }
    }
}
