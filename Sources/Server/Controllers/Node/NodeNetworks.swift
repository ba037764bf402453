import Kubernetes
import Wire

/// The ranges that nodes get networks for their pods from: one of IPv4 addresses, and one of IPv6 if pods have both.
public struct NodeNetworks: Hashable, Sendable, CustomStringConvertible {
    public let range: IPv4Range
    /// The prefix length of each IPv4 network.
    public let bits: Int
    public var ipv6: IPv6NodeNetworks?

    /// Nil if the range has no network of this size.
    public init?(range: IPv4Range, bits: Int) {
        guard bits <= 30, range.partCount(bits: bits) > 0 else { return nil }
        (self.range, self.bits) = (range, bits)
    }

    public var description: String {
        ([range.description] + [ipv6?.description].compactMap { $0 }).joined(separator: ",")
    }
}

/// An IPv6 range that is divided into networks.
public struct IPv6NodeNetworks: Hashable, Sendable, CustomStringConvertible {
    let range: AddressRange
    /// The prefix length of each network.
    let bits: Int
    /// As in Kubernetes, there are no more than 65,536 networks.
    private static let numberBitsMax = 16

    /// Parses a range such as `fd00:10:244::/48`; nil for other texts, and if it has no or too many networks of this size.
    ///
    /// - Parameter bits: The prefix length of each network.
    public init?(_ text: some StringProtocol, bits: Int) {
        let halves = text.split(separator: "/", omittingEmptySubsequences: false)
        guard halves.count == 2, let length = Int(halves[1]), let address = IPAddress(halves[0]), address.isIPv6,
            (1...126).contains(length), bits <= 126, (0...Self.numberBitsMax).contains(bits - length)
        else { return nil }
        range = AddressRange(address: address, prefixLength: length).masked
        self.bits = bits
    }

    public var description: String { range.description }
}
