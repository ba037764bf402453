import APIErrors
internal import Wire

/// Warnings about IP addresses and CIDR blocks that are not in canonical form. Programs may parse them differently.
enum AddressWarnings {
    static func of(_ text: String, at path: String) -> [Diagnostic] {
        guard let address = IPAddress(text, allowsMapped: true) else { return [] }
        if let four = address.mappedIPv4 {
            return [
                Diagnostic(
                    .suspicious, at: path,
                    "non-standard IP address \(text.goQuoted) is invalid: "
                        + "use \(four.description.goQuoted)")
            ]
        }
        guard address.isIPv6, address.description != text else { return [] }
        return [
            Diagnostic(
                .suspicious, at: path,
                "IPv6 address \(text.goQuoted) should be in RFC 5952 canonical format "
                    + "(\(address.description.goQuoted))")
        ]
    }

    static func ofBlock(_ text: String, at path: String) -> [Diagnostic] {
        guard let block = AddressRange(text, isLenient: true) else { return [] }
        let (address, bits) =
            block.address.mappedIPv4.map { ($0, max(0, block.prefixLength - 96)) }
            ?? (block.address, block.prefixLength)
        let network = address.masked(to: bits)
        let shown = "\(network)/\(bits)".goQuoted
        var warnings: [Diagnostic] = []
        if network != address {
            let single = "\(address)/\(address.bytes.count * 8)".goQuoted
            warnings.append(
                Diagnostic(
                    .suspicious, at: path,
                    "CIDR value \(text.goQuoted) is ambiguous in this context "
                        + "(should be \(shown) or \(single)?)"))
        }
        if block.address != address || !text.hasSuffix("/\(block.prefixLength)") {
            warnings.append(
                Diagnostic(
                    .suspicious, at: path,
                    "non-standard CIDR value \(text.goQuoted) is invalid: "
                        + "use \(shown)"))
        }
        if warnings.isEmpty, address.isIPv6, shown != text.goQuoted {
            warnings.append(
                Diagnostic(
                    .suspicious, at: path,
                    "IPv6 CIDR value \(text.goQuoted) should be in RFC 5952 "
                        + "canonical format (\(shown))"))
        }
        return warnings
    }
}
