import CEL
import Encodings
public import PKI

/// A foreign issuer of tokens, and how their claims become a user. The flags `--oidc-...` and an
/// ``AuthenticationConfiguration`` say the same.
public struct OpenIDIssuer: Sendable {
    /// The claim `iss` of its tokens, and where its keys are found.
    public let url: String
    /// One of these must be in the claim `aud`.
    public var audiences: [String]
    /// Where the issuer's discovery document is; nil for the standard place below its URL.
    public var discoveryURL: String?
    public var usernameClaim = "sub"
    var usernamePrefix = ""
    /// Nil if tokens name no groups.
    public var groupsClaim: String?
    public var groupsPrefix = ""
    /// Nil if tokens have no users' IDs.
    var uidClaim: String?
    /// The accepted algorithms.
    public var algorithms: [TokenAlgorithm] = [.rs256]
    /// Claims that must be there with these texts.
    public var requiredClaims: [String: String] = [:]
    /// The CAs of the issuer's certificate, in PEM; empty for the system's.
    public var authoritiesPEM: [UInt8] = []
    var expressions = ClaimExpressions()

    public init(url: String, clientID: String) {
        self.url = url
        audiences = [clientID]
    }

    /// Sets what precedes users' names: `-` for nothing. If `text` is empty, it is the issuer's URL and `#`, but nothing
    /// for the claim `email`, whose names are unique by themselves.
    public mutating func setUsernamePrefix(_ text: String) {
        usernamePrefix =
            switch text {
            case "-": ""
            case "" where usernameClaim != "email": url + "#"
            default: text
            }
    }

    /// Why a text is no URL of an issuer or its discovery document, in Kubernetes' words; empty if it is one.
    static func problems(ofURL text: String) -> [String] {
        guard let url = WebURL(text) else { return ["it is no URL"] }
        let problems = [
            url.scheme == "https" ? nil : "URL scheme must be https",
            url.user == nil ? nil : "URL must not contain a username or password",
            url.query.isEmpty ? nil : "URL must not contain a query",
            url.fragment.isEmpty ? nil : "URL must not contain a fragment",
        ].compactMap { $0 }
        return problems.isEmpty && HTTPSAddress(text) == nil ? ["URL has no host, or no valid port"] : problems
    }

    /// Why a text is no issuer's URL; nil if it is one.
    public static func problem(ofURL text: String) -> String? {
        guard WebURL(text)?.scheme == "https" else { return "takes an https:// URL, not \"\(text)\"" }
        // The flag stands where those sentences have the URL.
        return problems(ofURL: text).first.map { String($0.dropFirst("URL ".count)) }
    }
}

/// Where a document is: the parts of an https:// URL.
struct HTTPSAddress: Hashable, Sendable {
    let host: String
    let port: Int
    /// Host and port as written in the URL.
    let authority: String
    /// Path and query.
    let target: String

    /// Nil for any other text.
    init?(_ text: String) {
        guard let url = WebURL(text), url.scheme == "https", url.user == nil,
            let server = url.server(defaultPort: 443), server.port > 0, text.utf8.allSatisfy({ $0 > 0x20 })
        else { return nil }
        host = server.host
        port = server.port
        authority = url.host
        target = url.target
    }
}
