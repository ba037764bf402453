import Encodings
import KubeClient
import Kubernetes
import Posix
import Transport
import Wire

/// An element of `extenders` in a KubeSchedulerConfiguration: a server that filters nodes, scores them, or binds pods.
///
/// - Source: pkg/scheduler/extender.go.
struct Extender: Sendable {
    static let fields: [String] = [
        "urlPrefix", "filterVerb", "prioritizeVerb", "preemptVerb", "bindVerb", "weight", "enableHTTPS", "tlsConfig",
        "httpTimeout", "nodeCacheCapable", "managedResources", "ignorable",
    ]
    private static let responseBytesMax: Int = 256 << 20
    private static let loops = HTTPClientLoops(threadCount: 1)

    let url: String
    let filterVerb: String?
    let prioritizeVerb: String?
    let bindVerb: String?
    let preemptVerb: String?
    let weight: Int64
    /// Whether the names of nodes are sufficient for it.
    let hasNodeCache: Bool
    /// Whether pods are scheduled without it if it fails.
    let isIgnorable: Bool
    /// Empty if it manages all pods.
    private(set) var resources: Set<String> = []
    /// Resources that only the extender counts.
    private(set) var ignoredResources: Set<String> = []
    private let timeout: Duration
    private let path: String
    private let client: HTTPClient

    init(_ map: ConfigurationMap) throws(ConfigurationError) {
        func verb(_ field: String) throws(ConfigurationError) -> String? {
            try map.text(field).flatMap { $0.isEmpty ? nil : $0 }
        }
        url = try map.text("urlPrefix") ?? ""
        filterVerb = try verb("filterVerb")
        prioritizeVerb = try verb("prioritizeVerb")
        bindVerb = try verb("bindVerb")
        preemptVerb = try verb("preemptVerb")
        weight = try map.number("weight", in: 0...Int64(Int32.max)) ?? 0
        guard prioritizeVerb == nil || weight > 0 else { throw map.problem("weight", "must be positive") }
        hasNodeCache = try map.flag("nodeCacheCapable") ?? false
        isIgnorable = try map.flag("ignorable") ?? false
        let given: Duration = try map.duration("httpTimeout") ?? .zero
        timeout = given > .zero ? given : .seconds(5)
        for resource in try map.maps("managedResources", fields: ["name", "ignoredByScheduler"]) {
            guard let name = try resource.text("name"), name.contains("/") else {
                throw resource.problem("name", "takes an extended resource such as example.com/gpu")
            }
            resources.insert(name)
            if try resource.flag("ignoredByScheduler") == true { ignoredResources.insert(name) }
        }
        let server: ServerURL
        do throws(KubeconfigError) { server = try ServerURL(url) } catch {
            throw map.problem("urlPrefix", "takes a URL such as http://127.0.0.1:8888/scheduler")
        }
        path = server.path
        var configuration = HTTPClientConfiguration(
            host: server.host, port: server.port, tls: server.isSecure ? try Self.tls(map) : nil)
        configuration.connectTimeout = timeout
        do throws(TLSError) { client = try HTTPClient(configuration, loops: Self.loops) } catch {
            throw map.problem("tlsConfig", "\(error)")
        }
    }

    private static func tls(_ extender: ConfigurationMap) throws(ConfigurationError) -> ClientTLSConfiguration {
        let fields = ["insecure", "serverName", "certFile", "keyFile", "caFile", "certData", "keyData", "caData"]
        let map: ConfigurationMap? = try extender.map("tlsConfig", fields: fields)
        func material(_ name: String) throws(ConfigurationError) -> [UInt8] {
            guard let map else { return [] }
            if let text = try map.text("\(name)Data"), !text.isEmpty {
                guard let bytes = Base64.decode(text) else { throw map.problem("\(name)Data", "is not base64") }
                return bytes
            }
            guard let path = try map.text("\(name)File"), !path.isEmpty else { return [] }
            do throws(FileError) { return try Files.read(path) } catch { throw map.problem("\(name)File", "\(error)") }
        }
        var tls = ClientTLSConfiguration(
            serverCAsPEM: try material("ca"), certificateChainPEM: try material("cert"),
            privateKeyPEM: try material("key"),
            serverName: try map?.text("serverName").flatMap { $0.isEmpty ? nil : $0 })
        // As in Kubernetes, enableHTTPS without a CA accepts any certificate.
        let isUnverified: Bool = try extender.flag("enableHTTPS") == true && tls.serverCAsPEM.isEmpty
        tls.verifiesServer = try map?.flag("insecure") != true && !isUnverified
        return tls
    }

    func manages(_ pod: CoreV1.Pod) -> Bool {
        resources.isEmpty
            || (pod.spec.containers + pod.spec.initContainers).contains { container in
                !resources.isDisjoint(with: container.resources.requests.keys)
                    || !resources.isDisjoint(with: container.resources.limits.keys)
            }
    }

    /// Posts JSON, and returns the response's.
    func call(_ verb: String, _ body: [UInt8]) async throws(ExtenderFailure) -> [UInt8] {
        var request = HTTPClientRequest(
            .post, "\(path)/\(verb)", headers: ["content-type": "application/json"], body: body)
        request.timeout = timeout
        let status: Int
        do {
            let response: HTTPClientResponse = try await client.send(request)
            if response.status == 200 { return try await response.body.collect(upTo: Self.responseBytesMax) }
            status = response.status
        } catch { throw ExtenderFailure(description: "failed \(verb) with extender at URL \(url): \(error)") }
        throw ExtenderFailure(description: "failed \(verb) with extender at URL \(url), code \(status)")
    }
}

struct ExtenderFailure: Error, CustomStringConvertible {
    let description: String
}
