import Posix
import Wire

/// The ports of this machine that a Service of type LoadBalancer must not take.
struct HostPorts: Sendable {
    /// What containerd has recorded about a running pod's network.
    struct Attachment: Sendable {
        let record: Value

        var container: String { record.text("containerId") ?? "" }
        var mappings: [Value] { record.field("capabilityArgs").items("portMappings") }
    }

    /// Clients' UDP sockets look like servers, and have ports from here on.
    private static let ephemeralPortMin: Int = 32768

    /// The lines of `ss -Hlntu`.
    var sockets: [String]
    /// The lines of sshd's configuration. Its ports are taken also while it restarts.
    var sshSettings: [String]
    var attachments: [Attachment]

    /// Returns `22/TCP,53/UDP`.
    func taken(at address: IPAddress?) -> String {
        var ports: Set<String> = []
        for words in sockets.map({ $0.split(separator: " ") }) where words.count > 4 {
            guard let colon = words[4].lastIndex(of: ":"), let port = Int(words[4][colon...].dropFirst()),
                words[0] == "tcp" || port < Self.ephemeralPortMin
            else { continue }
            let host: String = words[4][..<colon].prefix { $0 != "%" }.filter { $0 != "[" && $0 != "]" }
            guard ["*", "0.0.0.0", "::", address?.description, address.map { "::ffff:\($0)" }].contains(host) else {
                continue
            }
            ports.insert("\(port)/\(words[0].uppercased())")
        }
        for words in sshSettings.map({ $0.split { $0 == " " || $0 == "\t" || $0 == "=" } }) where words.count > 1 {
            if words[0].lowercased() == "port", let port = UInt16(words[1]) { ports.insert("\(port)/TCP") }
        }
        for mapping in attachments.flatMap(\.mappings) {
            guard let port = mapping.integer("HostPort"), IPAddress(mapping.text("HostIP") ?? "")?.isLoopback != true
            else { continue }
            ports.insert("\(port)/\((mapping.text("Protocol") ?? "tcp").uppercased())")
        }
        return ports.sorted { ($0.utf8.count, $0) < ($1.utf8.count, $1) }.joined(separator: ",")
    }

    /// Returns the calls of the plugin that restore the pods' host ports, which a reload of the firewall deletes.
    func repairs(ofNAT table: FirewallTable) -> [HostCommand] {
        attachments.filter { attachment in
            !attachment.mappings.isEmpty
                && !table["CNI-HOSTPORT-DNAT"].contains { $0.text.contains(attachment.container) }
        }.map { attachment in
            let settings: KeyValuePairs<String, Value> = [
                "cniVersion": .string("0.4.0"), "name": .string("martlet"), "type": .string("portmap"),
                "runtimeConfig": attachment.record.field("capabilityArgs"),
                "prevResult": attachment.record.field("result"),
            ]
            return HostCommand(
                "env", "CNI_COMMAND=ADD", "CNI_CONTAINERID=\(attachment.container)", "CNI_NETNS=unused",
                "CNI_IFNAME=eth0",
                "CNI_PATH=/opt/cni/bin", "/opt/cni/bin/portmap",
                input: String(decoding: Value.map(ValueMap(settings)).json, as: UTF8.self))
        }
    }
}

extension HostPorts {
    static func read() async throws -> HostPorts {
        let included: String = "/etc/ssh/sshd_config.d"
        let files: [String] =
            Files.isDirectory(included) ? try Files.names(in: included).filter { $0.hasSuffix(".conf") } : []
        return HostPorts(
            sockets: try await HostCommand("ss", "-Hlntu").lines(),
            sshSettings: try (["/etc/ssh/sshd_config"] + files.map { "\(included)/\($0)" }).flatMap(
                Files.lines(of:)),
            attachments: try attachments())
    }

    /// The records outlast a power cut, but the addresses do not.
    private static func attachments() throws(FileError) -> [Attachment] {
        let directory: String = PodNetwork.addressDirectory + "/martlet"
        guard Files.isDirectory(directory) else { return [] }
        return try Files.names(in: directory).filter { IPAddress($0) != nil }.sorted().compactMap { address in
            // A pod that is just starting or ending has incomplete files. The next run sees it.
            guard let owner = try? Files.read("\(directory)/\(address)") else { return nil }
            let container = String(decoding: owner.prefix { $0 > UInt8(ascii: " ") }, as: UTF8.self)
            let record: Value? = try? Value(json: try Files.read("/var/lib/cni/results/martlet-\(container)-eth0"))
            return Attachment(record: record ?? .null)
        }
    }
}
