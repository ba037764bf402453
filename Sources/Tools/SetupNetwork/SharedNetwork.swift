import SetupFiles

/// The parts of the machine's network that setup shares with the user: /etc/hosts, the firewall and the routes.
package enum SharedNetwork {
    /// Returns why setup could not change them. Changes nothing.
    package static func check() async -> [String] {
        var problems = Problems()
        await problems.attempt { try EndpointName.file.check() }
        for name in ["filter", "nat"] where Firewall.ip.isInstalled {
            await problems.attempt { try await Firewall.ip.table(name) }
        }
        return problems.lines
    }

    /// Removes what the cluster has added. Returns why something stays.
    package static func restore() async -> [String] {
        var problems = Problems()
        for firewall in Firewall.allCases {
            let names: [String]? = await problems.attempt { try await firewall.tablesOfCluster() }
            for name in names ?? [] {
                await problems.attempt {
                    let table: FirewallTable = try await firewall.table(name)
                    try await table.command(table.removal, of: firewall)?.run()
                }
            }
        }
        await problems.attempt {
            try await HostCommand("ip", "-4", "route", "flush", "proto", PodNetwork.routeOrigin).run()
        }
        await problems.attempt { try EndpointName.file.setOwnLines([]) }
        return problems.lines
    }
}
