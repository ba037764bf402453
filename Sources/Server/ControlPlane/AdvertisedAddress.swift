import ByteText

/// Selects the address at which clients on other machines reach a server.
package enum AdvertisedAddress {
    /// Returns the address that the server listens at. If it is a wildcard or reachable only from this machine,
    /// returns an address of the interface with the default route, as in Kubernetes. Returns nil if other
    /// machines can reach no address of this one.
    ///
    /// - Parameters:
    ///   - host: The address that the server listens at.
    ///   - addresses: All addresses of the machine.
    ///   - routes: The kernel's routing table, in the format of /proc/net/route.
    static func choose(host: String, addresses: [String], routes: String) -> String? {
        if isReachable(host) { return host }
        let reachable = addresses.filter(isReachable)
        let table = routes.split(separator: "\n").dropFirst().map { $0.split(separator: "\t") }
            .filter { $0.count > 7 }
        let interface = table.first { $0[1] == "00000000" }?[0]
        let networks = table.filter { $0[0] == interface && $0[1] != "00000000" }
            .compactMap { row in number(row[1]).flatMap { base in number(row[7]).map { (base, $0) } } }
        let byRoute = reachable.first { address in
            number(dotted: address).map { number in
                networks.contains { base, mask in number & mask == base }
            } ?? false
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

    /// The kernel prints addresses in hexadecimal, last byte first.
    private static func number(_ hexadecimal: Substring) -> UInt32? {
        UInt32(hexadecimal, radix: 16)?.byteSwapped
    }

    private static func number(dotted address: String) -> UInt32? {
        let bytes = address.split(separator: ".").compactMap { UInt8($0) }
        return bytes.count == 4 ? bytes.reduce(0) { $0 << 8 | UInt32($1) } : nil
    }
}
