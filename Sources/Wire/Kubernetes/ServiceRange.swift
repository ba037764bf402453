import Wire

/// The addresses for services: a block, and one of the other family if the cluster has both.
public struct ServiceRange: Sendable, CustomStringConvertible {
    /// One or two. The first has the address of the API server's own service.
    public let blocks: [ServiceBlock]

    /// The default range of a new cluster.
    public static let standard: ServiceRange = {
        guard let range = ServiceRange("10.0.0.0/16") else { preconditionFailure("it is a range") }
        return range
    }()

    /// Parses `10.0.0.0/24` or `10.0.0.0/24,fd00::/112`; nil for other texts.
    public init?(_ text: String) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        blocks = parts.compactMap { ServiceBlock($0) }
        guard blocks.count == parts.count, blocks.count == Set(families).count else { return nil }
    }

    /// `IPv4`, `IPv6` or both. Services have the first one unless they ask for others.
    public var families: [String] { blocks.map(\.family) }

    /// Whether the range contains an address; false for text that is not an IP address.
    public func contains(_ address: String) -> Bool {
        IPAddress(address).map { address in blocks.contains { $0.contains(address.number) } } ?? false
    }

    /// Returns the address with this number in the first block; nil if there are fewer.
    public func address(_ number: Int) -> String? {
        number <= blocks[0].count ? "\(IPAddress(number: blocks[0].first + UInt128(number)))" : nil
    }

    /// The address of the API server's own service.
    public var kubernetesService: String { "\(IPAddress(number: blocks[0].first + 1))" }
    /// The blocks as Kubernetes writes them.
    public var cidrs: [String] { blocks.map(\.description) }
    public var description: String { cidrs.joined(separator: ",") }

    /// Whether this is the other range with a second family.
    public func extends(_ other: ServiceRange) -> Bool {
        blocks.count > other.blocks.count && blocks[0].description == other.blocks[0].description
    }

    /// Divides a range: the lowest values come last.
    public static func bands<Number: FixedWidthInteger>(
        of all: ClosedRange<Number>, keeping kept: Number
    ) -> [ClosedRange<Number>] {
        kept == 0 ? [all] : [all.lowerBound + kept...all.upperBound, all.lowerBound...all.lowerBound + kept - 1]
    }
}

/// A block of addresses for services. Addresses are those of `IPAddress.number`.
public struct ServiceBlock: Sendable, CustomStringConvertible {
    /// The address of the network, which no service has.
    public let first: UInt128
    private let prefixLength: Int
    public let isIPv6: Bool

    /// Parses an IPv4 block of 8 to 30 bits or an IPv6 block of 64 to 126 bits; nil for other texts.
    public init?(_ text: some StringProtocol) {
        let halves = text.split(separator: "/", omittingEmptySubsequences: false)
        guard halves.count == 2, let length = Int(halves[1]), let address = IPAddress(halves[0]),
            (address.isIPv6 ? 64...126 : 8...30).contains(length)
        else { return nil }
        (prefixLength, isIPv6) = (length, address.isIPv6)
        first = address.masked(to: length).number
    }

    public var family: String { isIPv6 ? "IPv6" : "IPv4" }
    private var size: UInt128 { 1 << UInt128((isIPv6 ? 128 : 32) - prefixLength) }
    /// The number of addresses for services. The last one of an IPv4 block is for broadcasts.
    public var count: UInt128 { size - (isIPv6 ? 1 : 2) }
    public func contains(_ address: UInt128) -> Bool { address > first && address <= first + count }

    /// The addresses in the order in which they are given to services that name none: the lowest ones are left to
    /// those that name one, until all others are used.
    ///
    /// - Source: calculateRangeOffset in pkg/registry/core/service/ipallocator/ipallocator.go.
    public var bands: [ClosedRange<UInt128>] {
        ServiceRange.bands(of: first + 1...first + count, keeping: size <= 16 ? 0 : min(max(16, size / 16), 256))
    }

    public var description: String { "\(IPAddress(number: first))/\(prefixLength)" }
}
