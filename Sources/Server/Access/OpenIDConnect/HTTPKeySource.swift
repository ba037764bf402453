import Timeouts
public import Transport

/// Fetches an issuer's discovery document, and then its keys, over HTTPS.
public struct HTTPKeySource: Sendable {
    private static let documentBytesMax = 1_048_576
    /// For both documents together.
    private static let timeout = Duration.seconds(10)
    private static let discoveryPath = "/.well-known/openid-configuration"

    private let issuer: OpenIDIssuer
    private let discovery: HTTPSAddress
    private let clients = HTTPClientPool<HTTPSAddress.Server>(serversMax: 2)
    private let proxies: HTTPProxies

    /// - Throws: ``IssuerError`` if the issuer's URL is none of https://.
    public init(_ issuer: OpenIDIssuer, proxies: HTTPProxies = .ofProcess) throws(IssuerError) {
        let base = issuer.url.hasSuffix("/") ? String(issuer.url.dropLast()) : issuer.url
        let place = issuer.discoveryURL ?? base + Self.discoveryPath
        guard let discovery = HTTPSAddress(place) else { throw IssuerError("\(place) is no https:// URL") }
        self.issuer = issuer
        self.discovery = discovery
        self.proxies = proxies
    }

    /// Returns the issuer's current keys.
    public func keys() async -> Result<IssuerKeys, IssuerError> {
        let result = await within(Self.timeout) { () async -> Result<IssuerKeys, IssuerError> in
            do throws(IssuerError) {
                let document = try DiscoveryDocument(json: try await get(discovery), of: issuer.url)
                return .success(try IssuerKeys(json: try await get(document.keys)))
            } catch { return .failure(error) }
        }
        return result ?? .failure(IssuerError("no answer within \(Self.timeout)"))
    }

    private func get(_ address: HTTPSAddress) async throws(IssuerError) -> [UInt8] {
        func failure(_ why: String) -> IssuerError {
            IssuerError("Get \"https://\(address.authority)\(address.target)\": \(why)")
        }
        let client: HTTPClient
        do throws(TLSError) {
            client = try clients.client(of: address.server) {
                var configuration = HTTPClientConfiguration(
                    host: address.host, port: address.port,
                    tls: ClientTLSConfiguration(serverCAsPEM: issuer.authoritiesPEM))
                configuration.proxy = proxies.proxy(for: address.host, port: address.port, isSecure: true)
                return configuration
            }
        } catch { throw failure("unable to load root certificates: \(error)") }
        let response: HTTPClientResponse
        do throws(HTTPClientError) {
            response = try await client.send(
                HTTPClientRequest(
                    .get, address.target, headers: ["host": address.authority, "accept": "application/json"]))
        } catch { throw failure(error.text(host: address.host, port: address.port, name: address.host)) }
        guard response.status == 200 else { throw failure("the status is \(response.status)") }
        do throws(RequestBodyError) { return try await response.body.collect(upTo: Self.documentBytesMax) } catch {
            throw failure(error == .disconnected ? "unexpected EOF" : "\(error)")
        }
    }
}

extension HTTPSAddress {
    struct Server: Hashable, Sendable {
        let host: String
        let port: Int
    }

    fileprivate var server: Server { Server(host: host, port: port) }
}
