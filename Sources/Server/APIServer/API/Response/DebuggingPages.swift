import APIErrors
import Authorization
import Discovery
import Registry
import Synchronization
import Wire

/// The pages /statusz and /flagz, which tell people about the process.
///
/// - Source: k8s.io/apiserver/pkg/server/statusz and flagz.
enum DebuggingPage: String {
    case statusz = "Statusz"
    case flagz = "Flagz"

    init?(path: String) {
        switch path {
        case "/statusz": self = .statusz
        case "/flagz": self = .flagz
        default: return nil
        }
    }

    private var path: String { rawValue.lowercased() }

    /// The format in which a client gets a page.
    enum Format: Equatable {
        case text
        case object(version: String, isYAML: Bool)
    }

    private static let group = "config.k8s.io"
    private static let versions = ["v1alpha1", "v1beta1"]

    /// Returns the most preferred available format of an Accept header: text, or an object of the group config.k8s.io
    /// whose kind and version the client names.
    func format(accept: String) -> Format? {
        guard !accept.isEmpty else { return .text }
        for clause in ResponseFormat.clauses(accept) {
            let parts = clause.split(separator: ";").map { String(trimmed($0)) }
            let type = parts.first ?? ""
            let named = parts.dropFirst().filter { part in ["as=", "g=", "v="].contains { part.hasPrefix($0) } }
            let version = Self.versions.first { version in
                Set(named) == ["as=\(rawValue)", "g=\(Self.group)", "v=\(version)"]
            }
            switch type {
            case "application/json", "application/*": if let version { return .object(version: version, isYAML: false) }
            case "application/yaml": if let version { return .object(version: version, isYAML: true) }
            case "text/plain", "text/*": if named.isEmpty { return .text }
            case "*/*":
                if let version { return .object(version: version, isYAML: false) }
                if named.isEmpty { return .text }
            default: break
            }
        }
        return nil
    }

    /// The component that the pages are about, by Kubernetes' name.
    private static let component = "kube-apiserver"

    /// Returns a page as text. It begins as Kubernetes' does.
    func text(_ lines: [String]) -> String {
        """

        \(Self.component) \(path)
        Warning: This endpoint is not meant to be machine parseable, has no formatting compatibility guarantees and is \
        for debugging purposes only.
        \(lines.joined(separator: "\n"))

        """
    }

    /// Returns a page as JSON.
    ///
    /// - Parameter fields: In order, each with its value as JSON.
    func json(version: String, _ fields: [(name: String, value: Value)]) -> ByteWriter {
        var writer = ByteWriter()
        writer.append(#"{"kind":"\#(rawValue)","apiVersion":"\#(Self.group)/\#(version)","#)
        writer.append(#""metadata":{"name":"\#(Self.component)"}"#)
        for (name, value) in fields {
            writer.append(",\"\(name)\":")
            JSONWriter.write(value, into: &writer)
        }
        writer.append("}\n")
        return writer
    }

    /// The warning for clients that name an old version.
    func warning(version: String) -> String? {
        version == "v1alpha1"
            ? "This version of the \(path) endpoint is deprecated. Please use a newer version." : nil
    }
}

extension APIServer {
    /// Returns a page in a format that the client accepts.
    func show(
        _ page: DebuggingPage, _ target: RequestTarget, _ request: APIRequest
    ) throws(APIError) -> APIResponse {
        guard ["get", "head"].contains(target.verb) else { throw .methodNotAllowed }
        let facts = page == .statusz ? ProcessStatus(self) : nil
        switch page.format(accept: request.header("accept")) {
        case nil: throw .notAcceptable(accepted: ["application/json", "application/yaml", "text/plain"])
        case .text:
            let lines = facts?.lines ?? flags.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
            return NonResourceEndpoints.text(page.text(lines), type: "text/plain; charset=utf-8")
        case .object(let version, let isYAML):
            var map = ValueMap()
            for (name, value) in flags { map[name] = .string(value) }
            let json = page.json(version: version, facts?.fields ?? [("flags", .map(map))])
            var response = APIResponse(
                status: 200, contentType: isYAML ? "application/yaml" : "application/json", body: .bytes(json.array()))
            if isYAML {
                var yaml = ByteWriter()
                do { try json.withBytes { (json) throws(JSONError) in try yaml.append(yaml: json) } } catch {
                    throw .internalError("the page cannot be written as YAML: \(error)")
                }
                response.body = .bytes(yaml.array())
            }
            if let warning = page.warning(version: version) { response.warn(warning) }
            return response
        }
    }
}

/// What /statusz tells.
private struct ProcessStatus {
    let start: Timestamp
    let uptimeSeconds: Int64
    let version: VersionInfo
    let paths: [String]

    init(_ server: APIServer) {
        start = Timestamp(seconds: Int64(server.metrics.processStartSeconds))
        uptimeSeconds = max(0, server.registry.environment.now().seconds - start.seconds)
        version = server.nonResourceEndpoints.version
        paths = ["/flagz", "/healthz", "/livez", "/metrics", "/readyz", "/statusz", "/version"]
    }

    /// `1.36.0+martlet`
    private var binaryVersion: String { String(version.gitVersion.drop { $0 == "v" }) }
    /// `1.36`
    private var emulationVersion: String { binaryVersion.split(separator: ".").prefix(2).joined(separator: ".") }

    var lines: [String] {
        let (hours, minutes, seconds) = (uptimeSeconds / 3600, uptimeSeconds / 60 % 60, uptimeSeconds % 60)
        let uptime = "\(hours) hr \(minutes < 10 ? "0" : "")\(minutes) min \(seconds < 10 ? "0" : "")\(seconds) sec"
        return [
            "", "Started: \(start.unixDate)", "Up: \(uptime)", "Go version: \(VersionInfo.goVersion)",
            "Binary version: \(binaryVersion)", "Emulation version: \(emulationVersion)",
            "Paths: \(paths.joined(separator: " "))",
        ]
    }

    var fields: [(name: String, value: Value)] {
        [
            ("startTime", .string(start.rfc3339)), ("uptimeSeconds", .int(uptimeSeconds)),
            ("goVersion", .string(VersionInfo.goVersion)), ("binaryVersion", .string(binaryVersion)),
            ("emulationVersion", .string(emulationVersion)), ("paths", .list(paths.map { .string($0) })),
        ]
    }
}

extension Timestamp {
    /// `Tue Dec  1 02:05:32 UTC 2026`, as Go's `time.UnixDate`.
    fileprivate var unixDate: String {
        let parts = rfc3339.split { "-T:Z".contains($0) }.map(String.init)
        let days = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"]
        let months = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"]
        guard parts.count == 6, let month = Int(parts[1]), let day = Int(parts[2]) else { return rfc3339 }
        let weekday = days[Int(seconds / 86_400 % 7)]
        return "\(weekday) \(months[month - 1]) \(day < 10 ? " " : "")\(day) \(parts[3]):\(parts[4]):\(parts[5]) UTC "
            + parts[0]
    }
}
