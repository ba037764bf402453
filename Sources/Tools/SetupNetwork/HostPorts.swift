import Posix
import SetupNodes
import Wire

/// The ports of this machine that a Service must not take.
struct HostPorts: Sendable {
    /// What containerd has recorded about a running pod's network.
    struct Attachment: Sendable {
        let record: Value

        var container: String { record.text("containerId") ?? "" }
        var mappings: [Value] { record.field("capabilityArgs").items("portMappings") }
    }

    /// A line of `ss -Hlntup`.
    struct Socket: Sendable {
        private static let ephemeralPortMin: UInt16 = 32768

        let host: String
        /// `22/TCP`
        let port: String
        /// Clients' UDP sockets look like servers, but most are soon closed.
        let mayBeClient: Bool
        /// None for a socket of the kernel, such as WireGuard's.
        let processes: [Int]

        init(line: String) throws(HostCommand.Failure) {
            let words: [Substring] = line.split(separator: " ")
            guard words.count > 4, let colon = words[4].lastIndex(of: ":"),
                let number = UInt16(words[4][colon...].dropFirst())
            else { throw HostCommand.Failure(description: "ss has printed an unknown line: \(line)") }
            host = words[4][..<colon].prefix { $0 != "%" }.filter { $0 != "[" && $0 != "]" }
            port = "\(number)/\(words[0].uppercased())"
            mayBeClient = words[0] == "udp" && number >= Self.ephemeralPortMin
            processes = line.split(separator: ",").filter { $0.hasPrefix("pid=") }.compactMap { Int($0.dropFirst(4)) }
        }
    }

    var sockets: [Socket]
    /// The lines of sshd's configuration. Its ports are taken also while it restarts.
    var sshSettings: [String]
    var attachments: [Attachment]
    /// Those of the sockets' processes that run in a pod with `hostNetwork`.
    var podProcesses: Set<Int> = []
    /// Nil if the table cannot be read, which the repair of the pod network reports.
    var nat: FirewallTable?
    /// The ports of pods and rules in the last report, which stand in for an unreadable table.
    var reported: Set<String> = []
    /// The ports of pods that may be restarting, with the number of runs for which each still counts.
    var held: [String: Int] = [:]

    /// Two minutes of the timer.
    private static let heldRuns: Int = 12

    /// Takes over ``held`` from the previous run.
    ///
    /// - Parameter takesPods: False while the node is cordoned or not ready, so that no pod can come back.
    mutating func hold(_ earlier: [String: Int], at addresses: [String], confirmed: Set<String>, takesPods: Bool) {
        held = !takesPods ? earlier : earlier.filter { $0.value > 1 }.mapValues { $0 - 1 }
        for port in users(at: addresses, earlier: confirmed).pods { held[port] = Self.heldRuns }
    }

    /// The ports that count only if the next run sees them too.
    var unconfirmed: [String] { Set(sockets.filter(\.mayBeClient).map(\.port)).sorted() }

    /// Returns lists such as `22/TCP,53/UDP`: all ports in use, and those that only pods or forwarding rules use.
    /// These displace no Service that has the port already, since a rule may be meant for other traffic.
    ///
    /// - Parameter earlier: The ``unconfirmed`` ports of the previous run.
    func taken(at addresses: [String], earlier: Set<String>) -> (all: String, byPods: String) {
        let (ports, running) = users(at: addresses, earlier: earlier)
        let ofPods: Set<String> = running.union(held.keys).union(forwarded(at: addresses))
        return (Self.list(ports.union(ofPods)), Self.list(ofPods.subtracting(ports)))
    }

    /// Returns the value of ``SetupAnnotations/addressPorts``.
    func taken(atEach addresses: Set<String>, earlier: Set<String>) -> String {
        func ports(at some: [String]) -> Set<String> {
            users(at: some, earlier: earlier).programs.union(forwarded(at: some))
        }
        let everywhere: Set<String> = ports(at: [])
        let lines: [(String, Set<String>)] =
            [(MachinePorts.anyAddress, everywhere)]
            + addresses.sorted().map { ($0, ports(at: [$0]).subtracting(everywhere)) }
        return lines.map { $1.isEmpty ? $0 : "\($0) \(Self.list($1))" }.joined(separator: "\n")
    }

    private func forwarded(at addresses: [String]) -> Set<String> {
        nat.map { Set($0.forwardedPorts(at: addresses.compactMap { IPAddress($0) }).ports) } ?? reported
    }

    private func users(at addresses: [String], earlier: Set<String>) -> (programs: Set<String>, pods: Set<String>) {
        var ports: Set<String> = []
        var ofPods: Set<String> = []
        let hosts: [String] = ["*", "0.0.0.0", "::"] + addresses + addresses.map { "::ffff:\($0)" }
        for socket in sockets where hosts.contains(socket.host) {
            if socket.mayBeClient, !earlier.contains(socket.port) { continue }
            if !socket.processes.isEmpty, podProcesses.isSuperset(of: socket.processes) {
                ofPods.insert(socket.port)
            } else {
                ports.insert(socket.port)
            }
        }
        for words in sshSettings.map({ $0.split { $0 == " " || $0 == "\t" || $0 == "=" } }) where words.count > 1 {
            if words[0].lowercased() == "port", let port = UInt16(words[1]) { ports.insert("\(port)/TCP") }
        }
        for mapping in attachments.flatMap(\.mappings) {
            guard let port = mapping.integer("HostPort"), IPAddress(mapping.text("HostIP") ?? "")?.isLoopback != true
            else { continue }
            ofPods.insert("\(port)/\((mapping.text("Protocol") ?? "tcp").uppercased())")
        }
        return (ports, ofPods)
    }

    private static func list(_ ports: Set<String>) -> String {
        ports.sorted { ($0.utf8.count, $0) < ($1.utf8.count, $1) }.joined(separator: ",")
    }

    /// Returns the command that deletes the rules of pods that are gone, as after a reboot with saved rules.
    ///
    /// - Parameter attachments: Read after the table, since a pod gets its address before its rules.
    static func cleanup(ofNAT table: FirewallTable, _ attachments: [Attachment]) -> HostCommand? {
        guard attachments.allSatisfy({ !$0.container.isEmpty }) else { return nil }
        let stale: [FirewallTable.Rule] = table["CNI-HOSTPORT-DNAT"].filter { rule in
            rule.isOfPod && !attachments.contains { rule.text.contains($0.container) }
        }
        return table.command(table.changes(deleting: stale))
    }

    /// Returns the calls of the plugin that restore the pods' host ports, which a reload of the firewall deletes.
    func repairs(ofNAT table: FirewallTable) -> [HostCommand] {
        let hasJump: Bool = table["PREROUTING"].contains { $0.target == "CNI-HOSTPORT-DNAT" }
        return attachments.filter { attachment in
            !attachment.mappings.isEmpty
                && !(hasJump && table["CNI-HOSTPORT-DNAT"].contains { $0.text.contains(attachment.container) })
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
        // A process can have a newline in its name.
        let sockets: [Socket] = try await HostCommand("ss", "-Hlntup").lines()
            .filter { $0.hasPrefix("tcp ") || $0.hasPrefix("udp ") }.map { try Socket(line: $0) }
        return HostPorts(
            sockets: sockets,
            sshSettings: try (["/etc/ssh/sshd_config"] + files.map { "\(included)/\($0)" }).flatMap(
                Files.lines(of:)),
            attachments: try attachments(), podProcesses: Set(sockets.flatMap(\.processes)).filter(isInPod),
            nat: try? await Firewall.ip.table("nat"))
    }

    /// A process that has just ended counts as the machine's until the next run.
    private static func isInPod(_ process: Int) -> Bool {
        (try? Files.lines(of: "/proc/\(process)/cgroup"))?.contains { $0.contains(":/kubepods") } == true
    }

    /// The records outlast a power cut, but the addresses do not.
    static func attachments() throws(FileError) -> [Attachment] {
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
