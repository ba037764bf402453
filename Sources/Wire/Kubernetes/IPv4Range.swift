import Wire

/// An `AddressRange` of IPv4 addresses, such as `192.0.2.0/24`, whose hosts are numbered for allocation.
public struct IPv4Range: Hashable, Sendable, CustomStringConvertible {
    private let first: UInt32
    /// The length of the prefix that all addresses have in common: 8 to 32.
    public let bits: Int

    /// Parses a range whose first address is that of the network; nil for any other text.
    public init?(_ text: some StringProtocol) {
        guard let range = AddressRange(String(text)), range == range.masked, range.prefixLength >= 8,
            let first = range.address.ipv4
        else { return nil }
        self.init(first: first, bits: range.prefixLength)
    }

    private init(first: UInt32, bits: Int) { (self.first, self.bits) = (first, bits) }

    package var range: AddressRange { AddressRange(address: IPAddress(ipv4: first), prefixLength: bits) }

    public var description: String { range.description }

    public func overlaps(_ other: IPv4Range) -> Bool { contains(other) || other.contains(self) }

    // MARK: Hosts

    /// The number of addresses for hosts. Ranges of more than two addresses have two that no host can have.
    package var hostCount: Int {
        let count = 1 << (32 - bits)
        return count > 2 ? count - 2 : count
    }

    private var firstHost: UInt32 { bits < 31 ? first + 1 : first }

    /// Returns the address with number 0 to ``hostCount`` - 1.
    package func host(_ number: Int) -> String { "\(IPAddress(ipv4: firstHost + UInt32(number)))" }

    /// Returns the number of a host's address; nil if it is not in the range.
    package func number(ofHost address: some StringProtocol) -> Int? {
        guard let number = IPAddress(address)?.ipv4, number >= firstHost, Int(number - firstHost) < hostCount
        else { return nil }
        return Int(number - firstHost)
    }

    // MARK: Ranges within it

    /// The number of parts with the prefix length `bits`.
    package func partCount(bits: Int) -> Int { bits < self.bits ? 0 : 1 << (bits - self.bits) }

    package func contains(_ other: IPv4Range) -> Bool {
        other.bits >= bits && range.contains(other.range.address)
    }
}
