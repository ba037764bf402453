import ArgumentParser
import CommandSupport
import ControlPlane
import Controllers
import Kubernetes
import Posix
import SetupNetwork

/// The service's `config.yaml`, and what `martlet setup` adds to it.
struct SetupSettings {
    /// Each node has it in /etc/hosts, so that the kubelet and kube-proxy do not depend on a machine's address.
    static let endpoint: String = EndpointName.name
    private static let listen: String = "0.0.0.0:6443"
    private static let podSetting: String = "cluster-cidr"
    private static let serviceSetting: String = "service-cluster-ip-range"
    private static let podCandidates: [String] = ["10.244.0.0/16", "10.245.0.0/16", "172.29.0.0/16", "198.19.0.0/16"]
    private static let serviceCandidates: [String] = [
        "10.96.0.0/16", "10.112.0.0/16", "172.30.0.0/16", "198.18.0.0/16",
    ]

    let path: String
    /// By the flag's name.
    let values: [String: String]
    let records: SetupRecords

    /// The settings that the service's flags would override. The package's file has `listen: 127.0.0.1:6443`.
    var conflicts: [String] {
        var found: [String] = [("listen", ["127.0.0.1:6443", Self.listen]), ("allocate-node-cidrs", ["true"])]
            .filter { name, allowed in values[name].map(allowed.contains) == false }
            .map { name, _ in "\(has(name)), which martlet setup overrides: remove it" }
        if records.isJoined, let own = records.pods, values[Self.podSetting] ?? own != own {
            found.append(
                "\(has(Self.podSetting)), but the pods use \(own): remove the setting, or apply it with "
                    + "martlet setup --remove and then martlet setup")
        }
        if records.hasData, let own = records.services, values[Self.serviceSetting] ?? own != own {
            found.append(
                "\(has(Self.serviceSetting)), but the cluster keeps \(own): remove the setting, or delete the cluster "
                    + "with martlet setup --remove --delete-data")
        }
        return found
    }

    var flags: [String] {
        var flags: [String] = ["--listen", Self.listen, "--allocate-node-cidrs", "true"]
        if [nil, Self.endpoint].contains(values["control-plane-endpoint"]) {
            flags += ["--control-plane-endpoint", Self.endpoint]
        } else {
            // Nodes that have joined earlier still use this name.
            let names: [String] = [Self.endpoint, values["apiserver-cert-extra-sans"]].compactMap { $0 }
            flags += ["--apiserver-cert-extra-sans", names.joined(separator: ",")]
        }
        if let address = records.nodeAddress, values["advertise-address"] == nil {
            flags += ["--advertise-address", address]
        }
        if let pods = records.pods { flags += ["--\(Self.podSetting)", pods] }
        if let services = records.services, values[Self.serviceSetting] == nil {
            flags += ["--\(Self.serviceSetting)", services]
        }
        if records.hasLoadBalancers, !choosesLoadBalancers { flags += ["--node-load-balancers", "true"] }
        return flags
    }

    private var hasSimulatedNodes: Bool { values["simulated-nodes"] ?? "0" != "0" }

    private var choosesLoadBalancers: Bool {
        hasSimulatedNodes
            || ["node-load-balancers", "load-balancer-cidr", "cloud-provider"].contains { values[$0] != nil }
    }

    /// Returns the lines `pods CIDR` and `services CIDR`, or problems. The range of existing data may not be known yet.
    ///
    /// - Parameter networks: Those that the machine has routes to.
    func plan(networks: [IPv4Range]) -> [String] {
        var problems: [String] = unsupported + conflicts
        guard problems.isEmpty else { return problems.map { "problem \($0)" } }
        var services: String?
        var pods: String = ""
        do throws(CommandError) {
            if !records.hasData || records.services != nil {
                services = try range(
                    Self.serviceSetting, records.services, Self.serviceCandidates, networks,
                    apartFrom: values[Self.podSetting])
            }
            pods = try range(Self.podSetting, records.pods, Self.podCandidates, networks, apartFrom: services)
            if let services, Self.overlap(of: services, with: [IPv4Range(pods)].compactMap { $0 }) != nil {
                problems.append(
                    "the pod CIDR \(pods) overlaps the Service CIDR \(services): change cluster-cidr in \(path)")
            }
        } catch { problems.append(error.description) }
        guard problems.isEmpty else { return problems.map { "problem \($0)" } }
        return ["pods \(pods)"] + (services.map { ["services \($0)"] } ?? [])
    }

    /// Returns the first network that overlaps the IPv4 part of a list of ranges.
    static func overlap(of ranges: String?, with networks: [IPv4Range]) -> IPv4Range? {
        let own: [IPv4Range] = ranges?.split(separator: ",").compactMap { IPv4Range($0) } ?? []
        return networks.first { own.contains(where: $0.overlaps) }
    }

    private var unsupported: [String] {
        var found: [String] = ["etcd-servers", "initial-cluster", "join"].filter { values[$0] != nil }.map {
            "\(has($0)): remove it, or make this machine a node of that cluster with martlet setup --join"
        }
        if hasSimulatedNodes { found.append("\(has("simulated-nodes")): remove it") }
        // Existing data may have two Service CIDRs.
        for name in [Self.podSetting] + (records.hasData ? [] : [Self.serviceSetting]) {
            guard let value = values[name], IPv4Range(value).map({ $0.bits > 30 }) != false else { continue }
            found.append("\(has(name)): martlet setup needs one IPv4 CIDR, such as 10.50.0.0/16")
        }
        return found
    }

    /// Returns the range of the setting, else the cluster's, else the first free one.
    private func range(
        _ name: String, _ recorded: String?, _ candidates: [String], _ networks: [IPv4Range], apartFrom other: String?
    ) throws(CommandError) -> String {
        if let range = values[name] ?? recorded {
            // A node has routes to its pods.
            guard !records.hasNode, let network = Self.overlap(of: range, with: networks) else { return range }
            let remedy: String =
                name == Self.serviceSetting && records.hasData
                ? "change that network, or delete the cluster with martlet setup --remove --delete-data"
                : "change \(name) in \(path)"
            throw CommandError("\(range) overlaps this machine's network \(network): \(remedy)")
        }
        let taken: [IPv4Range] = networks + (other?.split(separator: ",").compactMap { IPv4Range($0) } ?? [])
        if let free = candidates.first(where: { Self.overlap(of: $0, with: taken) == nil }) { return free }
        throw CommandError(
            "this machine has routes into all of \(candidates.joined(separator: " ")): set \(name) in \(path)")
    }

    private func has(_ name: String) -> String { "\(path) has \"\(name): \(values[name] ?? "")\"" }
}

extension SetupSettings {
    /// Reads the file as the server does. It may be missing.
    init(path: String, records: SetupRecords) throws {
        var values: [String: String] = [:]
        if Files.exists(path) {
            _ = try Martlet.parsed(["serve", "--config", path])
            for word in try ConfigFile(path: path).words(for: try Serve.parse([])) {
                let parts: [Substring] = word.dropFirst(2).split(separator: "=", maxSplits: 1)
                if parts.count == 2 { values[String(parts[0]).replacing("_", with: "-")] = String(parts[1]) }
            }
        }
        self.init(path: path, values: values, records: records)
    }
}
