import Authentication
import CaseFiles
import PKI
import Synchronization
import Testing
import Wire

@testable import OpenIDConnect

@Suite("OpenID Connect") struct OpenIDConnectTests {
    private static let url = "https://issuer.test"
    private let noon = Timestamp(seconds: 12 * 3600)

    private func text(_ user: UserInfo) -> String { ([user.name] + user.groups).joined(separator: " ") }

    /// What flags say about the issuer, and the claims of tokens for the client `martlet`.
    @Test("claims name a user, or say why not", arguments: try Case.load("claims"))
    func claims(_ example: Case) throws {
        var issuer = OpenIDIssuer(url: Self.url, clientID: "martlet")
        var prefix = ""
        var results: [String] = []
        for line in example.script {
            let rest = String(line.text.dropFirst(line.verb.count + 1))
            switch line.verb {
            case "prefix": prefix = rest
            case "username": issuer.usernameClaim = rest
            case "groups": (issuer.groupsClaim, issuer.groupsPrefix) = (line.name, line.words.dropFirst(2).first ?? "")
            case "require": issuer.requiredClaims = line.settings
            default:
                issuer.setUsernamePrefix(prefix)
                var claims = ValueMap([
                    ("iss", .string(Self.url)), ("aud", .string("martlet")), ("exp", .int(noon.seconds)),
                ])
                guard case .map(let own) = try Value(json: Array(rest.utf8)) else { throw CancellationError() }
                for entry in own.entries { claims[entry.key] = entry.value }
                do throws(Authenticator.Refusal) { results.append(text(try issuer.user(of: claims, now: noon))) } catch
                {
                    results.append(error.message)
                }
            }
        }
        #expect(results == example.expected)
    }

    /// The issuer's keys, the accepted algorithms, and tokens by the names that the results have.
    @Test("tokens are believed for their signature", arguments: try Case.load("signatures"))
    func signatures(_ example: Case) async throws {
        var issuer = OpenIDIssuer(url: Self.url, clientID: "martlet")
        issuer.setUsernamePrefix("")
        var keys = IssuerKeys()
        var results: [String] = []
        for line in example.script {
            switch line.verb {
            case "keys": keys = try IssuerKeys(json: Array(line.text.dropFirst(5).utf8))
            case "accept":
                issuer.algorithms = line.name.split(separator: ",").compactMap { TokenAlgorithm(rawValue: String($0)) }
            default:
                let tokens = OpenIDTokens(of: issuer) { [keys] in .success(keys) }
                results.append("\(line.name): \(await result(of: line.words[2], tokens))")
            }
        }
        #expect(results == example.expected)
    }

    private func result(of token: String, _ tokens: OpenIDTokens) async -> String {
        do throws(Authenticator.Refusal) {
            return try await tokens.user(of: token, now: noon).map(text) ?? "not the issuer's"
        } catch { return error.message }
    }

    @Test("Google's tokens may name their issuer without its scheme, and no others")
    func schemeOfGoogle() throws {
        for (url, claim, isAccepted) in [
            ("https://accounts.google.com", "accounts.google.com", true),
            ("https://accounts.google.com", "https://accounts.google.com", true), (Self.url, "issuer.test", false),
        ] {
            let issuer = OpenIDIssuer(url: url, clientID: "martlet")
            let claims = ValueMap([
                ("iss", .string(claim)), ("aud", .string("martlet")), ("exp", .int(noon.seconds)),
                ("sub", .string("jane")),
            ])
            let user = try? issuer.user(of: claims, now: noon)
            #expect((user != nil) == isAccepted)
        }
    }

    @Test("an issuer that is away is asked once, and its tokens are refused with the reason")
    func away() async throws {
        let token = try #require(Case.load("signatures").first?.script.first { $0.name == "RS256" }?.words[2])
        let fetches = Atomic(0)
        let tokens = OpenIDTokens(of: OpenIDIssuer(url: Self.url, clientID: "martlet")) {
            fetches.add(1, ordering: .relaxed)
            return .failure(IssuerError("nobody there"))
        }
        let start = ContinuousClock.now
        for _ in 0..<3 {
            #expect(await result(of: token, tokens) == "oidc: the issuer's keys are not known: nobody there")
        }
        #expect(await result(of: "another.kind.of-token", tokens) == "not the issuer's")
        // On a busy machine, the pause between fetches may have passed.
        let pauses = Int(start.duration(to: .now) / KeyCache.pauseMin)
        #expect((1...1 + pauses).contains(fetches.load(ordering: .relaxed)))
    }

    @Test("keys are fetched for unknown ones, with a pause in between, and when they are old")
    func cache() {
        let start = ContinuousClock.now
        var cache = KeyCache()
        #expect(cache.isFetchDue(isVerified: false, now: start))
        cache.receive(.failure(IssuerError("nobody there")), now: start)
        #expect(!cache.isFetchDue(isVerified: false, now: start + .seconds(9)))
        #expect(cache.isFetchDue(isVerified: false, now: start + .seconds(10)))
        cache.receive(.success(IssuerKeys()), now: start + .seconds(10))
        #expect(cache.problem == nil)
        #expect(!cache.isFetchDue(isVerified: false, now: start + .seconds(19)))
        #expect(cache.isFetchDue(isVerified: false, now: start + .seconds(20)))
        #expect(!cache.isFetchDue(isVerified: true, now: start + .seconds(3_609)))
        #expect(cache.isFetchDue(isVerified: true, now: start + .seconds(3_610)))
    }

    @Test(
        "unusable documents of an issuer are refused",
        arguments: [
            ("[]", "it is no JSON object"), ("{}", "it has no keys"),
            (#"{"keys":[]}"#, "it has no RSA key, and none on P-256, P-384 or P-521"),
            (#"{"keys":[{"kty":"RSA","kid":"a","n":"%","e":"AQAB"}]}"#, #"key "a": n is no number in base64url"#),
            (
                #"{"keys":[{"kty":"RSA","kid":"a","n":"AQAB","e":"AQAB"}]}"#,
                #"key "a": the modulus has not 2048 to 8192 bits"#
            ),
            (#"{"keys":[{"kty":"RSA","n":"AQAB","e":"AQABAQAB"}]}"#, #"key "": the exponent is too large"#),
            (#"{"keys":[{"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"}]}"#, #"key "": a coordinate has not 32 bytes"#),
        ])
    func documents(json: String, problem: String) {
        #expect(throws: IssuerError(problem)) { try IssuerKeys(json: Array(json.utf8)) }
    }

    @Test("a key that is too short disables no other")
    func shortKey() throws {
        let keys = [("short", 171), ("long", 342)].map { id, count in
            #"{"kty":"RSA","kid":"\#(id)","n":"\#(String(repeating: "_", count: count - 1))w","e":"AQAB"}"#
        }
        let json = #"{"keys":[\#(keys.joined(separator: ","))]}"#
        #expect(try IssuerKeys(json: Array(json.utf8)).keys.map(\.id) == ["long"])
    }

    @Test("a discovery document must be the issuer's own, and lead to keys over HTTPS")
    func discovery() throws {
        func keys(_ json: String) throws -> HTTPSAddress {
            try DiscoveryDocument(json: Array(json.utf8), of: Self.url).keys
        }
        let address = try keys(#"{"issuer":"https://issuer.test","jwks_uri":"https://[::1]:8443/keys?a=b"}"#)
        #expect((address.host, address.port) == ("::1", 8443))
        #expect((address.authority, address.target) == ("[::1]:8443", "/keys?a=b"))
        #expect(throws: IssuerError("jwks_uri is no https:// URL")) {
            try keys(#"{"issuer":"https://issuer.test","jwks_uri":"http://issuer.test/keys"}"#)
        }
        #expect(throws: IssuerError.self) {
            try keys(#"{"issuer":"https://other.test","jwks_uri":"https://issuer.test"}"#)
        }
    }
}
