/// A block of IP addresses: `10.0.0.0/8`.
public struct AddressRange: Hashable, Sendable, CustomStringConvertible {
    /// An address of the block, not necessarily the first.
    public let address: IPAddress
    public let prefixLength: Int

    public init(address: IPAddress, prefixLength: Int) { (self.address, self.prefixLength) = (address, prefixLength) }

    /// Parses the format of Go's `netip.ParsePrefix`. Nil for other texts.
    ///
    /// - Parameter isLenient: Whether to accept an IPv4-mapped IPv6 address, and leading zeros in the prefix length.
    public init?(_ text: String, isLenient: Bool = false) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, let address = IPAddress(parts[0], allowsMapped: isLenient), let length = Int(parts[1]),
            parts[1].utf8.allSatisfy({ 0x30...0x39 ~= $0 }), isLenient || parts[1] == "0" || parts[1].first != "0",
            length <= address.bytes.count * 8
        else { return nil }
        self.init(address: address, prefixLength: length)
    }

    public var description: String { "\(address)/\(prefixLength)" }

    /// The same block, with its first address.
    public var masked: AddressRange {
        AddressRange(address: address.masked(to: prefixLength), prefixLength: prefixLength)
    }

    public func contains(_ other: IPAddress) -> Bool {
        other.isIPv6 == address.isIPv6 && other.masked(to: prefixLength) == address.masked(to: prefixLength)
    }
}
