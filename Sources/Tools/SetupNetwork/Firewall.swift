import Posix
import Wire

/// Reads the machine's tables of one IP version.
enum Firewall: String, Sendable, CaseIterable {
    case ip, ip6

    /// iptables cannot show all rules of a table.
    struct Unreadable: Error, CustomStringConvertible {
        let firewall: Firewall
        let table: String

        var description: String {
            "\(firewall.program) cannot list all rules of the table \(table), so setup does not change it: move its "
                + "native nftables rules to another table (nft list table \(firewall.rawValue) \(table))"
        }
    }

    var program: String { "\(rawValue)tables" }

    var isInstalled: Bool { HostCommand.exists(program) }

    /// - Throws: ``Unreadable`` unless the result has all rules of the table.
    func table(_ name: String) async throws -> FirewallTable {
        let unreadable = Unreadable(firewall: self, table: name)
        let lines: [String]
        do { lines = try await HostCommand("\(program)-save", "-t", name).lines() } catch is HostCommand.Failure {
            throw unreadable
        }
        guard let table = FirewallTable(name: name, saved: lines) else { throw unreadable }
        // The place of a jump depends on what the rules of this table match.
        guard name == "filter", table.hasRules, HostCommand.exists("nft"), try await usesNFTables() else {
            return table
        }
        let listing = try Value(json: try await HostCommand("nft", "--json", "list", "table", rawValue, name).run())
        guard !table.omitsMatches(of: listing) else { throw unreadable }
        return table
    }

    /// Returns the tables that may have chains of the cluster.
    func tablesOfCluster() async throws -> [String] {
        let used: [String] = ["filter", "nat", "mangle"]
        guard isInstalled else { return [] }
        guard try await usesNFTables() else {
            return try Files.lines(of: "/proc/net/\(rawValue)_tables_names").filter { used.contains($0) }
        }
        guard HostCommand.exists("nft") else { return used }
        let listing = try Value(json: try await HostCommand("nft", "--json", "list", "chains", rawValue).run())
        let chains: [Value] = listing.items("nftables").map { $0.field("chain") }
        return used.filter { table in
            chains.contains { $0.text("table") == table && FirewallTable.mayBeOfCluster($0.text("name") ?? "") }
        }
    }

    /// Returns the user's tables of nftables that can redirect incoming connections.
    func nativeNATTables() async throws -> [String] {
        guard HostCommand.exists("nft"), isInstalled, try await usesNFTables() else { return [] }
        let listing = try Value(json: try await HostCommand("nft", "--json", "list", "chains").run())
        let chains: [Value] = listing.items("nftables").map { $0.field("chain") }.filter {
            $0.text("type") == "nat" && $0.text("hook") == "prerouting"
                && [rawValue, "inet"].contains($0.text("family"))
        }
        return Set(
            chains.filter { $0.text("table") != "nat" || $0.text("name") != "PREROUTING" }.compactMap {
                $0.text("table")
            }
        )
        .subtracting(["kube-proxy"]).sorted()
    }

    private func usesNFTables() async throws -> Bool {
        try await HostCommand(program, "--version").lines().contains { $0.hasSuffix("(nf_tables)") }
    }
}
