import Encodings
internal import Glibc

/// An alternative name or a name constraint, of a kind that Go knows.
struct GeneralName {
    typealias Bytes = ArraySlice<UInt8>

    /// By their tags.
    enum Kind: UInt8 {
        case email = 0x81
        case dns = 0x82
        case uri = 0x86
        case address = 0x87
    }

    static let dot: UInt8 = UInt8(ascii: ".")
    static let at: UInt8 = UInt8(ascii: "@")
    static let wildcard: Bytes = [UInt8(ascii: "*")]
    private static let colon: UInt8 = UInt8(ascii: ":")
    private static let mappedPrefix: Bytes = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff]

    let kind: Kind
    let bytes: Bytes

    init(_ kind: Kind, _ bytes: Bytes) {
        self.kind = kind
        self.bytes = bytes
    }

    init?(_ element: DERElement) {
        guard let kind = Kind(rawValue: element.tag) else { return nil }
        self.init(kind, element.contents)
    }

    var element: DERElement { DERElement(kind.rawValue, bytes) }

    /// Whether Go parses a certificate with this alternative name.
    var isWellFormed: Bool {
        if kind == .address { return bytes.count == 4 || bytes.count == 16 }
        return bytes.allSatisfy { $0 < 0x80 } && (kind != .uri || uriHost != nil)
    }

    /// The domain that constraints apply to; nil if there is no valid one.
    var domain: Bytes? {
        switch kind {
        case .address: return nil
        case .dns: return Self.isDomain(bytes) ? bytes : nil
        case .uri:
            guard let host = uriHost, !host.isEmpty, !host.contains(Self.colon) else { return nil }
            return Self.address(host) == nil && Self.isDomain(host) ? host : nil
        case .email:
            let parts: [Bytes] = bytes.split(separator: Self.at, omittingEmptySubsequences: false)
            guard parts.count == 2, parts.allSatisfy({ !$0.isEmpty && Self.isDomain($0) }) else { return nil }
            return parts[0].allSatisfy { $0.isAlphanumeric(or: "!#$%&'*+-/=?^_`{|}~.") } ? parts[1] : nil
        }
    }

    /// Empty for a URI without a host, and nil for a malformed one.
    private var uriHost: Bytes? {
        guard bytes.allSatisfy({ $0 < 0x80 }), let url = WebURL(String(decoding: bytes, as: UTF8.self)),
            Self.isDomain(Bytes(url.host.utf8))
        else { return nil }
        let host = Bytes(url.hostname.utf8)
        if url.host.hasPrefix("[") { return Self.address(host)?.count == 16 ? host : nil }
        return host.allSatisfy { $0.isAlphanumeric(or: "-._~!$&'()*+,;=") } ? host : nil
    }

    static func isDomain(_ text: Bytes) -> Bool {
        text.isEmpty || text.allSatisfy { $0 > 0x20 && $0 < 0x7f } && !labels(text).contains { $0.isEmpty }
    }

    /// Returns the bytes of an IP address; nil for any other text.
    static func address(_ text: Bytes) -> Bytes? {
        guard !text.contains(0) else { return nil }
        let family: Int32 = text.contains(colon) ? AF_INET6 : AF_INET
        var parsed = [UInt8](repeating: 0, count: family == AF_INET6 ? 16 : 4)
        guard unsafe inet_pton(family, String(decoding: text, as: UTF8.self), &parsed) == 1 else { return nil }
        return parsed[...]
    }

    /// Returns an IPv4 address in four bytes, also if it is written as an IPv6 address.
    static func unmapped(_ address: Bytes) -> Bytes { address.starts(with: mappedPrefix) ? address.suffix(4) : address }

    /// Whether one of a certificate's names is a server's. A wildcard stands for exactly the first label.
    static func identifies(server: String, _ names: [GeneralName]) -> Bool {
        let host = Bytes(server.utf8)
        if let address = address(host) {
            return names.contains { $0.kind == .address && unmapped($0.bytes) == unmapped(address) }
        }
        let relative: [Bytes] = labels(host.last == dot ? host.dropLast() : host)
        let isHostName: Bool = relative.allSatisfy { label in
            !label.isEmpty && label.first != UInt8(ascii: "-") && label.allSatisfy { $0.isAlphanumeric(or: "-_") }
        }
        var accepted: [[Bytes]] = host.allSatisfy { $0 == dot } ? [] : [labels(host)]
        if isHostName { accepted.append(relative) }
        if isHostName, relative.count > 1 { accepted.append([wildcard] + relative.dropFirst()) }
        return names.contains { $0.kind == .dns && accepted.contains(labels($0.bytes)) }
    }

    /// In lower case.
    private static func labels(_ text: Bytes) -> [Bytes] {
        let lowered: [UInt8] = text.map { (0x41...0x5a).contains($0) ? $0 | 0x20 : $0 }
        return lowered.split(separator: dot, omittingEmptySubsequences: false)
    }
}
