import ArgumentParser
import CommandSupport
import ControlPlane
import Encodings
import Glibc
import Posix
import Transport

/// The program `etcd` of a folder for Kubernetes' envtest. It answers health checks, and tells ``APIServerProgram``,
/// which has the store, where its data is.
struct EtcdProgram: AsyncParsableCommand {
    static let name = "etcd"
    static let configuration = CommandConfiguration(
        commandName: name, abstract: "Replace etcd in Kubernetes' envtest.",
        discussion: """
            Provides the data directory for the kube-apiserver binary in the same directory, and responds to health \
            checks. It does not implement the etcd API. etcd's flags for members, tuning and logs are accepted, and \
            have no effect.
            """, shouldDisplay: false)

    @Option(help: "Directory for the store's data.")
    var dataDir = "default.etcd"
    @Option(help: "URL for health checks and for kube-apiserver.")
    var listenClientUrls = "http://localhost:2379"
    @Option(help: "Disables fsync in the store. For tests only.")
    var unsafeNoFsync = false

    mutating func run() async throws {
        let signals = Signals()
        do {
            let url = try Self.address(in: listenClientUrls, flag: "--listen-client-urls")
            let server = try HTTPServer(
                ServerConfiguration(host: url.host, port: url.port, tls: nil, threadCount: 1),
                handler: Handler(location: StoreLocation(directory: Files.absolute(dataDir), isDurable: !unsafeNoFsync))
            )
            do throws(ListenError) { _ = try await server.start() } catch {
                throw SettingError("--listen-client-urls", address: listenClientUrls, error)
            }
            GoCommandLine.logIgnored()
            await signals.wait()
            await server.shutdown(grace: .seconds(1))
        } catch { throw CommandError.endingServer(error) }
    }

    /// Returns the address in a URL without TLS.
    static func address(in text: String, flag: String) throws(SettingError) -> (host: String, port: Int) {
        guard let url = WebURL(text), url.scheme == "http", let server = url.server(defaultPort: nil) else {
            throw SettingError(flag, "takes one URL such as http://127.0.0.1:2379, not \"\(text)\"")
        }
        return server
    }

    private struct Handler: RequestHandler {
        let location: StoreLocation

        func respond(to request: HTTPRequest) async -> HTTPResponse {
            switch String(request.target.prefix { $0 != "?" }) {
            case "/health": Self.json(#"{"health":"true","reason":""}"#)
            case "/livez", "/readyz": HTTPResponse(status: 200, body: .bytes(Array("ok\n".utf8)))
            case StoreLocation.path: Self.json(location.json)
            default: HTTPResponse(status: 404)
            }
        }

        private static func json(_ text: String) -> HTTPResponse {
            HTTPResponse(status: 200, headers: ["content-type": "application/json"], body: .bytes(Array(text.utf8)))
        }
    }
}
