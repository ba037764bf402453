import Encodings
internal import RegularExpressions
internal import Wire

/// A text format that Kubernetes defines by name: `format.dns1123Label()`.
public struct NamedFormat: Sendable {
    let name: String
    /// Returns the format errors of a text; empty if it is valid.
    let problems: @Sendable (String) -> [String]
    /// Length of the regular expression that Kubernetes uses for the format. It determines the cost.
    let patternSize: Int

    /// The largest ``patternSize``.
    static let patternSizeMax = 128

    static let all: [String: NamedFormat] = [
        "dns1123Label": NamedFormat(name: "DNS1123Label", problems: { Syntax.dnsLabel($0) }, patternSize: 30),
        "dns1123Subdomain": NamedFormat(
            name: "DNS1123Subdomain", problems: { Syntax.dnsSubdomain($0) }, patternSize: 60),
        "dns1035Label": NamedFormat(name: "DNS1035Label", problems: { Syntax.dns1035Label($0) }, patternSize: 30),
        "qualifiedName": NamedFormat(name: "QualifiedName", problems: { Syntax.qualifiedName($0) }, patternSize: 60),
        "dns1123LabelPrefix": NamedFormat(
            name: "DNS1123LabelPrefix", problems: { Syntax.dnsLabel(masked($0)) }, patternSize: 30),
        "dns1123SubdomainPrefix": NamedFormat(
            name: "DNS1123SubdomainPrefix", problems: { Syntax.dnsSubdomain(masked($0)) }, patternSize: 60),
        "dns1035LabelPrefix": NamedFormat(
            name: "DNS1035LabelPrefix", problems: { Syntax.dns1035Label(masked($0)) }, patternSize: 30),
        "labelValue": NamedFormat(name: "LabelValue", problems: { Syntax.labelValue($0) }, patternSize: 40),
        "uri": NamedFormat(
            name: "URI",
            problems: { text in
                do throws(WebURL.Failure) { _ = try WebURL(parsingRequest: text) } catch { return ["\(error)"] }
                return []
            }, patternSize: 128),
        "uuid": matching(
            "uuid", "(?i)^[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}$",
            "does not match the UUID format"),
        "byte": NamedFormat(
            name: "byte",
            problems: { text in
                guard case .success = Base64.decode(utf8: text.utf8), !text.isEmpty,
                    text.utf8.allSatisfy({ $0 > UInt8(ascii: " ") })
                else { return ["invalid base64"] }
                return []
            }, patternSize: 80),
        "date": NamedFormat(
            name: "date",
            problems: { text in
                text.utf8.count == 10 && (try? Timestamp(parsing: text + "T00:00:00Z")) != nil ? [] : ["invalid date"]
            }, patternSize: 80),
        "datetime": NamedFormat(
            name: "datetime",
            problems: { text in
                (try? Timestamp(parsing: text.uppercased())) == nil ? ["invalid datetime"] : []
            }, patternSize: 80),
    ]

    private static func matching(_ name: String, _ pattern: String, _ problem: String) -> NamedFormat {
        let expression = RegularExpression(constant: pattern)
        return NamedFormat(
            name: name, problems: { expression.matches($0) ? [] : [problem] },
            patternSize: pattern.utf8.count)
    }

    /// Replaces a trailing dash, which is valid because a suffix will follow.
    private static func masked(_ name: String) -> String {
        name.utf8.count > 1 && name.hasSuffix("-") ? String(name.dropLast(2)) + "a" : name
    }
}
