import ArgumentParser
import CommandSupport
import ControlPlane
import Etcd
import KubeClient
import Posix
import Transport

/// How an existing etcd is reached.
struct EtcdFlags: ParsableArguments {
    @Option(help: "PEM file of CAs that verify etcd's certificates.")
    var etcdCafile: String?
    @Option(help: "PEM file with the client certificate for etcd.")
    var etcdCertfile: String?
    @Option(help: "PEM file with the private key of --etcd-certfile.")
    var etcdKeyfile: String?
    @Option(help: "File with NAME:PASSWORD, if etcd has authentication enabled.")
    var etcdUserFile: String?
    @Option(help: "Prefix of Kubernetes' keys in etcd.")
    var etcdPrefix = "/registry"

    /// - Parameters:
    ///   - servers: Comma-separated URLs.
    ///   - flag: The one that names them.
    func configuration(_ servers: String, flag: String) throws(SettingError) -> EtcdConfiguration {
        var endpoints: [EtcdEndpoint] = []
        for server in servers.split(separator: ",") {
            // As in etcd's client, HOST:PORT uses TLS if there is a file for it.
            let scheme: String = etcdCafile == nil && etcdCertfile == nil ? "http" : "https"
            let isBare: Bool = !server.contains("/") && server.contains(":")
            guard let endpoint = EtcdEndpoint(String(server)) ?? (isBare ? EtcdEndpoint("\(scheme)://\(server)") : nil)
            else {
                throw SettingError(flag, "takes URLs such as https://10.0.0.1:2379, not \"\(server)\"")
            }
            endpoints.append(endpoint)
        }
        guard !endpoints.isEmpty else { throw SettingError(flag, "takes the URL of an etcd") }
        guard (etcdCertfile == nil) == (etcdKeyfile == nil) else {
            throw SettingError("--etcd-certfile", "and --etcd-keyfile must be set together")
        }
        if etcdUserFile != nil,
            let plain = endpoints.first(where: { !$0.isSecure && !ServerURL.isThisMachine($0.host) })
        {
            throw SettingError("--etcd-user-file", "would send the password to \(plain) in clear text: use https://")
        }
        let read = { @Sendable [etcdCafile, etcdCertfile, etcdKeyfile] () throws(FileError) -> ClientTLSConfiguration in
            ClientTLSConfiguration(
                serverCAsPEM: try Self.contents(etcdCafile), certificateChainPEM: try Self.contents(etcdCertfile),
                privateKeyPEM: try Self.contents(etcdKeyfile))
        }
        do throws(FileError) { _ = try read() } catch {
            throw SettingError("--etcd-cafile", "or another file: ", cause: error)
        }
        return EtcdConfiguration(endpoints: endpoints, login: try login()) { () throws(HTTPClientError) in
            do throws(FileError) { return try read() } catch { throw .unreachable("\(error)") }
        }
    }

    private static func contents(_ path: String?) throws(FileError) -> [UInt8] {
        if let path { try Files.read(path) } else { [] }
    }

    private func login() throws(SettingError) -> (user: String, password: String)? {
        guard let etcdUserFile else { return nil }
        let text: String
        do throws(FileError) { text = String(decoding: try Files.read(etcdUserFile), as: UTF8.self) } catch {
            throw SettingError("--etcd-user-file", cause: error)
        }
        let line = text.lines.first ?? ""
        guard let colon = line.firstIndex(of: ":"), colon > line.startIndex else {
            throw SettingError("--etcd-user-file", "\(etcdUserFile) does not have NAME:PASSWORD in its first line")
        }
        return (String(line[..<colon]), String(line[line.index(after: colon)...]))
    }
}
