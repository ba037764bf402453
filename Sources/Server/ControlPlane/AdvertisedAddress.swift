import Wire

/// Selects the address at which clients on other machines reach a server.
package enum AdvertisedAddress {
    /// Returns the address that the server listens at. If it is a wildcard or reachable only from this machine,
    /// returns an address of the interface with the default route, as in Kubernetes. Returns nil if other
    /// machines can reach no address of this one.
    ///
    /// - Parameters:
    ///   - host: The address that the server listens at.
    ///   - addresses: All addresses of the machine.
    static func choose(host: String, addresses: [String], routes: [KernelRoute]) -> String? {
        if isReachable(host) { return host }
        let reachable = addresses.filter(isReachable)
        let interface = routes.first { $0.destination.address.ipv4 == 0 }?.interface
        let networks = routes.filter { $0.interface == interface && $0.destination.address.ipv4 != 0 }
        let byRoute = reachable.first { text in
            IPAddress(text).map { address in networks.contains { $0.destination.contains(address) } } ?? false
        }
        return byRoute ?? reachable.first { !$0.contains(":") } ?? reachable.first
    }

    /// Whether other machines can reach a server that listens at `host`, which may be a wildcard.
    static func isOpenToOthers(listeningAt host: String) -> Bool {
        ["0.0.0.0", "::"].contains(host) || isReachable(host)
    }

    /// Whether an address leads to this machine from others. Wildcards and addresses of one link don't.
    package static func isReachable(_ address: String) -> Bool {
        !["0.0.0.0", "::", "::1", "localhost"].contains(address)
            && !["127.", "169.254.", "fe80:"].contains { address.hasPrefix($0) }
    }
}
