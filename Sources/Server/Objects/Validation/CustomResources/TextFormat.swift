internal import CEL
import Encodings
internal import RegularExpressions
internal import Wire

/// The string formats of schemas: those of go-openapi's strfmt, with names without hyphens. Other formats are ignored,
/// with a warning when the definition is written.
enum TextFormat {
    static func isKnown(_ name: String) -> Bool { checks[normalized(name)] != nil }

    /// Whether a text has a format. True for unknown formats.
    static func isKept(_ name: String, _ text: String) -> Bool { checks[normalized(name)]?(text) ?? true }

    private static func normalized(_ name: String) -> String {
        String(decoding: name.utf8.filter { $0 != UInt8(ascii: "-") }, as: UTF8.self)
    }

    private static let checks: [String: @Sendable (String) -> Bool] = [
        "bsonobjectid": matching("^[0-9a-fA-F]{24}$"),
        "uri": { text in WebURL(request: text) != nil },
        "email": isEmail,
        "hostname": isHostname,
        "ipv4": { text in text.contains(".") && IPAddress(text, allowsMapped: true) != nil },
        "ipv6": { text in text.contains(":") && IPAddress(text, allowsMapped: true) != nil },
        "cidr": { text in AddressRange(text, isLenient: true) != nil },
        "mac": matching(
            #"^([0-9a-fA-F]{2}(:[0-9a-fA-F]{2}){5}((:[0-9a-fA-F]{2}){2}((:[0-9a-fA-F]{2}){12})?)?"#
                + #"|[0-9a-fA-F]{2}(-[0-9a-fA-F]{2}){5}((-[0-9a-fA-F]{2}){2}((-[0-9a-fA-F]{2}){12})?)?"#
                + #"|[0-9a-fA-F]{4}(\.[0-9a-fA-F]{4}){2}(\.[0-9a-fA-F]{4}((\.[0-9a-fA-F]{4}){6})?)?)$"#),
        "uuid": uuid("[0-9a-f]{4}", "[0-9a-f]{4}"),
        "uuid3": uuid("3[0-9a-f]{3}", "[0-9a-f]{4}"),
        "uuid4": uuid("4[0-9a-f]{3}", "[89ab][0-9a-f]{3}"),
        "uuid5": uuid("5[0-9a-f]{3}", "[89ab][0-9a-f]{3}"),
        "isbn": { text in isISBN10(text) || isISBN13(text) },
        "isbn10": isISBN10,
        "isbn13": isISBN13,
        "creditcard": isCreditCard,
        "ssn": matching(#"^\d{3}[- ]\d{2}[- ]\d{4}$"#),
        "hexcolor": matching("^#?([0-9a-fA-F]{3}|[0-9a-fA-F]{6})$"),
        "rgbcolor": matching(
            #"^rgb\(\s*@\s*,\s*@\s*,\s*@\s*\)$"#.split(separator: "@")
                .joined(separator: #"(0|[1-9]\d?|1\d\d?|2[0-4]\d|25[0-5])"#)),
        "byte": matching("^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=|[A-Za-z0-9+/]{4})$"),
        "password": { _ in true },
        "date": isDate,
        "duration": isDuration,
        "datetime": isDateTime,
        "k8sshortname": { text in Syntax.dnsLabel(text).isEmpty },
        "k8slongname": matching(#"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"#, bytesMax: 253),
    ]

    /// - Parameter pattern: A constant of this file.
    private static func matching(_ pattern: String, bytesMax: Int = .max) -> @Sendable (String) -> Bool {
        let expression = RegularExpression(constant: pattern)
        return { $0.utf8.count <= bytesMax && expression.matches($0) }
    }

    private static func uuid(_ third: String, _ fourth: String) -> @Sendable (String) -> Bool {
        matching("(?i)^[0-9a-f]{8}-?[0-9a-f]{4}-?\(third)-?\(fourth)-?[0-9a-f]{12}$")
    }

    // MARK: Names and addresses

    private static let hostname = matching(
        #"^([a-zA-Z0-9\p{S}\p{L}]((-?[a-zA-Z0-9\p{S}\p{L}]{0,62})?)"#
            + #"|([a-zA-Z0-9\p{S}\p{L}](([a-zA-Z0-9-\p{S}\p{L}]{0,61}[a-zA-Z0-9\p{S}\p{L}])?)(\.)){1,}"#
            + #"([a-zA-Z\p{L}]){2,63})$"#, bytesMax: 255)

    private static func isHostname(_ text: String) -> Bool {
        hostname(text) && text.split(separator: ".").allSatisfy { $0.utf8.count <= 63 }
    }

    /// `name@example.com` or `Name <name@example.com>`.
    private static func isEmail(_ text: String) -> Bool {
        var address = text[...]
        if address.hasSuffix(">"), let open = address.firstIndex(of: "<") {
            address = address[address.index(after: open)...].dropLast()
        }
        return mailbox(String(address))
    }

    private static let mailbox = matching(
        #"^([^\s"(),:;<>@\[\]\\.]+(\.[^\s"(),:;<>@\[\]\\.]+)*|"([^"\\]|\\.)*")@([^\s"(),:;<>@\[\]\\]+|\[[^\]]+\])$"#)

    // MARK: Times

    private static func isDate(_ text: String) -> Bool {
        text.utf8.count == 10 && (try? Timestamp(parsing: text + "T00:00:00Z")) != nil
    }

    private static let time = matching(
        #"^([01]\d|2[0-3]):[0-5]\d:[0-5]\d(.\d+)?(z|[+-]\d{2}:\d{2})$"#)

    private static func isDateTime(_ text: String) -> Bool {
        // Kubernetes' own form, which conditions have.
        if (try? Timestamp(parsing: text))?.rfc3339 == text { return true }
        let parts = text.lowercased().split(separator: "t", omittingEmptySubsequences: false)
        return parts.count >= 2 && isDate(String(parts[0])) && time(String(parts[1]))
    }

    private static func isDuration(_ text: String) -> Bool { GoDuration(schemaFormat: text) != nil }

    // MARK: Numbers with check digits

    private static func isISBN10(_ text: String) -> Bool {
        let digits = text.utf8.filter { !" -\t\n\r\u{0C}".utf8.contains($0) }
        guard digits.count == 10, digits.dropLast().allSatisfy(Syntax.isDigit),
            let last = digits.last, Syntax.isDigit(last) || last == UInt8(ascii: "X")
        else { return false }
        let sum = digits.enumerated().reduce(0) { sum, digit in
            sum + (digit.offset + 1) * (digit.element == UInt8(ascii: "X") ? 10 : Int(digit.element) - 0x30)
        }
        return sum % 11 == 0
    }

    private static func isISBN13(_ text: String) -> Bool {
        let digits = text.utf8.filter { !" -\t\n\r\u{0C}".utf8.contains($0) }
        guard digits.count == 13, digits.allSatisfy(Syntax.isDigit) else { return false }
        let sum = digits.enumerated().reduce(0) { sum, digit in
            sum + (digit.offset % 2 == 0 ? 1 : 3) * (Int(digit.element) - 0x30)
        }
        return sum % 10 == 0
    }

    private static let card = matching(
        #"^(4[0-9]{12}([0-9]{3})?|5[1-5][0-9]{14}|6(011|5[0-9][0-9])[0-9]{12}|3[47][0-9]{13}"#
            + #"|3(0[0-5]|[68][0-9])[0-9]{11}|(2131|1800|35\d{3})\d{11})$"#)

    private static func isCreditCard(_ text: String) -> Bool {
        let digits = text.utf8.filter(Syntax.isDigit)
        guard card(String(decoding: digits, as: UTF8.self)) else { return false }
        let sum = digits.reversed().enumerated().reduce(0) { sum, digit in
            let value = (Int(digit.element) - 0x30) * (digit.offset % 2 == 0 ? 1 : 2)
            return sum + value / 10 + value % 10
        }
        return sum % 10 == 0
    }
}
