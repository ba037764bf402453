/// An IP address.
public struct IPAddress: Hashable, Sendable, CustomStringConvertible {
    /// 4 or 16 bytes.
    public let bytes: [UInt8]

    private init(bytes: [UInt8]) { self.bytes = bytes }

    /// Parses the format of Go's `netip.ParseAddr`, without zones: `10.1.2.3` or `2001:db8::1`. Nil for other texts.
    ///
    /// - Parameter allowsMapped: Whether to accept an IPv4-mapped IPv6 address, such as `::ffff:10.1.2.3`.
    public init?(_ text: some StringProtocol, allowsMapped: Bool = false) {
        guard let bytes = Self.short(text) ?? (text.contains(":") ? Self.long(String(text)) : nil) else { return nil }
        self.bytes = bytes
        guard allowsMapped || mappedIPv4 == nil else { return nil }
    }

    /// Creates an IPv4 address from its number.
    public init(ipv4 number: UInt32) {
        bytes = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: number >> $0) }
    }

    /// The number of an IPv4 address; nil for an IPv6 address.
    public var ipv4: UInt32? { isIPv6 ? nil : bytes.reduce(0) { $0 << 8 | UInt32($1) } }

    /// The address as a number; that of an IPv4 address is the one of the IPv6 address that it is mapped to.
    public var number: UInt128 {
        bytes.reduce(isIPv6 ? 0 : Self.mappedPrefix) { $0 << 8 | UInt128($1) }
    }

    /// Creates the address with this ``number``.
    public init(number: UInt128) {
        let isMapped = number >> 32 == Self.mappedPrefix
        bytes = stride(from: isMapped ? 24 : 120, through: 0, by: -8).map { UInt8(truncatingIfNeeded: number >> $0) }
    }

    private static let mappedPrefix: UInt128 = 0xFFFF

    public var isIPv6: Bool { bytes.count == 16 }

    /// The IPv4 address of an IPv4-mapped IPv6 address.
    public var mappedIPv4: IPAddress? {
        guard isIPv6, bytes.prefix(10).allSatisfy({ $0 == 0 }), bytes[10] == 0xFF, bytes[11] == 0xFF else { return nil }
        return IPAddress(bytes: Array(bytes[12...]))
    }

    /// Returns the first address of the block with this address and the first `prefixLength` bits in common.
    public func masked(to prefixLength: Int) -> IPAddress {
        IPAddress(
            bytes: bytes.enumerated().map { index, byte in
                byte & UInt8(truncatingIfNeeded: 0xFF00 >> min(8, max(0, prefixLength - index * 8)))
            })
    }

    private static func short(_ text: some StringProtocol) -> [UInt8]? {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(4)
        var part: Int?
        for byte in text.utf8 {
            if byte == UInt8(ascii: "."), let number = part.take(), bytes.count < 3 {
                bytes.append(UInt8(number))
                continue
            }
            let number: Int = (part ?? 0) * 10 + Int(byte) - 0x30
            guard 0x30...0x39 ~= byte, part != 0, number <= 255 else { return nil }
            part = number
        }
        guard let part, bytes.count == 3 else { return nil }
        bytes.append(UInt8(part))
        return bytes
    }

    private static func long(_ text: String) -> [UInt8]? {
        let halves = text.split(separator: "::", maxSplits: 1, omittingEmptySubsequences: false)
        guard let head = groups(halves[0]) else { return nil }
        guard halves.count == 2 else { return head.count == 16 ? head : nil }
        guard let tail = groups(halves[1]), head.count + tail.count <= 14 else { return nil }
        return head + [UInt8](repeating: 0, count: 16 - head.count - tail.count) + tail
    }

    private static func groups(_ text: Substring) -> [UInt8]? {
        if text.isEmpty { return [] }
        var bytes: [UInt8] = []
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        for (index, part) in parts.enumerated() {
            if index == parts.count - 1, part.contains(".") {
                guard let four = short(part) else { return nil }
                bytes += four
            } else {
                guard 1...4 ~= part.utf8.count, part.first != "+", let group = UInt16(part, radix: 16)
                else { return nil }
                bytes += [UInt8(group >> 8), UInt8(group & 0xFF)]
            }
        }
        return bytes
    }

    /// The canonical text (RFC 5952): the first longest run of two or more groups of zeros is left out.
    public var description: String {
        if bytes.count == 4 { return bytes.map(String.init).joined(separator: ".") }
        let groups = stride(from: 0, to: 16, by: 2).map { UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1]) }
        var (gap, start) = (0..<0, 0)
        for (index, group) in groups.enumerated() {
            if group != 0 { start = index + 1 } else if index + 1 - start > gap.count { gap = start..<index + 1 }
        }
        let texts = groups.map { String($0, radix: 16) }
        if gap.count < 2 { return texts.joined(separator: ":") }
        return texts[..<gap.lowerBound].joined(separator: ":") + "::" + texts[gap.upperBound...].joined(separator: ":")
    }

    public var isUnspecified: Bool { bytes.allSatisfy { $0 == 0 } }
    public var isLoopback: Bool {
        bytes.count == 4 ? bytes[0] == 127 : bytes.dropLast().allSatisfy { $0 == 0 } && bytes.last == 1
    }
    public var isLinkLocalUnicast: Bool {
        bytes.count == 4 ? bytes[0] == 169 && bytes[1] == 254 : bytes[0] == 0xFE && bytes[1] & 0xC0 == 0x80
    }
    public var isLinkLocalMulticast: Bool {
        bytes.count == 4
            ? bytes[0] == 224 && bytes[1] == 0 && bytes[2] == 0
            : bytes[0] == 0xFF && bytes[1] & 0x0F == 2
    }
    public var isMulticast: Bool { bytes.count == 4 ? bytes[0] & 0xF0 == 0xE0 : bytes[0] == 0xFF }
    /// Whether the address can be that of another machine.
    public var isGlobalUnicast: Bool {
        !isUnspecified && !isLoopback && !isMulticast && !isLinkLocalUnicast && bytes != [255, 255, 255, 255]
    }
}
