import APIErrors
internal import Wire

extension String {
    /// The text without leading zeros in its numbers, which some programs parse as octal.
    fileprivate var withoutLeadingZeros: String {
        if contains(":") { return self }
        return split(separator: "/", omittingEmptySubsequences: false).map { part in
            part.split(separator: ".", omittingEmptySubsequences: false).map { number in
                let digits = number.drop { $0 == "0" }
                return digits.isEmpty && !number.isEmpty ? "0" : String(digits)
            }.joined(separator: ".")
        }.joined(separator: "/")
    }

    /// Whether some programs would parse the text as an IP address.
    var resemblesIPAddress: Bool { IPAddress(withoutLeadingZeros, allowsMapped: true) != nil }
}

extension ErrorCollector {
    /// Checks an IP address. Refuses forms that other programs could parse differently.
    mutating func address(_ field: String?, _ text: String) {
        if let address = IPAddress(text, allowsMapped: true) {
            if address.mappedIPv4 != nil {
                with(.strictAddresses) { $0.invalid(field, text, "must not be an IPv4-mapped IPv6 address") }
            }
        } else if IPAddress(text.withoutLeadingZeros, allowsMapped: true) != nil {
            with(.strictAddresses) { $0.invalid(field, text, "must not have leading 0s") }
        } else {
            invalid(field, text, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)")
        }
    }

    /// Checks a CIDR block.
    ///
    /// - Parameter isGated: Whether the field is older than the strict rules, so that a feature gate decides about them.
    ///   Newer fields must also be in canonical form.
    mutating func addressBlock(_ field: String?, _ text: String, isGated: Bool = true) {
        let problem: String
        if let block = AddressRange(text, isLenient: true), text.hasSuffix("/\(block.prefixLength)") {
            if block.address.mappedIPv4 != nil {
                problem = "must not have an IPv4-mapped IPv6 address"
            } else if block.masked != block {
                problem = "must not have bits set beyond the prefix length"
            } else if !isGated, block.description != text {
                problem = "must be in canonical form (\(block.description.goQuoted))"
            } else {
                return
            }
        } else if AddressRange(text.withoutLeadingZeros, isLenient: true) != nil {
            problem = "must not have leading 0s in IP or prefix length"
        } else {
            return invalid(field, text, "must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)")
        }
        guard isGated else { return invalid(field, text, problem) }
        with(.strictAddresses) { $0.invalid(field, text, problem) }
    }

    /// Checks an address at which other machines can reach an endpoint.
    mutating func ordinaryAddress(_ field: String?, _ text: String) {
        guard
            let address = IPAddress(text, allowsMapped: true) ?? IPAddress(text.withoutLeadingZeros, allowsMapped: true)
        else {
            return invalid(field, text, "must be a valid IP address")
        }
        if address.isUnspecified {
            invalid(field, text, "may not be unspecified (\(text))")
        }
        if address.isLoopback {
            invalid(field, text, "may not be in the loopback range (127.0.0.0/8, ::1/128)")
        }
        if address.isLinkLocalUnicast {
            invalid(field, text, "may not be in the link-local range (169.254.0.0/16, fe80::/10)")
        }
        if address.isLinkLocalMulticast {
            invalid(
                field, text,
                "may not be in the link-local multicast range (224.0.0.0/24, ff02::/10)")
        }
    }
}
