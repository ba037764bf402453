internal import COpenSSL

/// The names that a CA may certify. As in Go, they limit alternative names, and never a subject.
struct NameConstraints {
    private typealias Tag = DERElement.Tag

    /// Each name is compared with each constraint, so this limits the time that a peer's chain can take.
    private static let comparisonsMax: Int = 250_000
    private static let malformed: CertificateDefect = CertificateDefect("has malformed name constraints")

    private var permitted: [GeneralName] = []
    private var excluded: [GeneralName] = []
    /// Such as directory names, which Go does not check.
    private(set) var hasOtherKinds: Bool = false

    init(_ value: DERElement) throws(CertificateDefect) {
        for list in try value.children() {
            for subtree in try list.children() {
                guard let base = GeneralName(try subtree.children(atLeast: 1)[0]) else {
                    hasOtherKinds = true
                    continue
                }
                guard Self.isValid(base) else { throw Self.malformed }
                if list.tag == Tag.field(0) { permitted.append(base) } else { excluded.append(base) }
            }
        }
        guard hasOtherKinds || !permitted.isEmpty || !excluded.isEmpty else { throw Self.malformed }
    }

    /// - Parameter names: Those of all certificates below the CA.
    func check(_ names: [GeneralName]) throws(CertificateDefect) {
        guard names.count * (permitted.count + excluded.count) <= Self.comparisonsMax else {
            throw CertificateDefect("has too many name constraints for the names below it")
        }
        for name in names where try !allows(name) {
            throw CertificateDefect("has name constraints that do not allow an alternative name below it")
        }
    }

    private func allows(_ name: GeneralName) throws(CertificateDefect) -> Bool {
        let permitted: [GeneralName] = permitted.filter { $0.kind == name.kind }
        var excluded: [GeneralName] = excluded.filter { $0.kind == name.kind }
        guard name.kind == .address || name.domain != nil else { return false }
        if let domain = name.domain, domain.starts(with: GeneralName.wildcard), domain.contains(GeneralName.dot) {
            let label: GeneralName.Bytes = domain.prefix { $0 != GeneralName.dot }
            // A wildcard must not cover an excluded name.
            excluded += excluded.map { base in
                GeneralName(base.kind, label + base.bytes.drop { $0 != GeneralName.dot })
            }
        }
        if try Self.isWithin(name, excluded) { return false }
        return permitted.isEmpty ? true : try Self.isWithin(name, permitted)
    }

    /// Go compares the domains of e-mail addresses and URIs as DNS names, so that subdomains match.
    private static func isWithin(_ name: GeneralName, _ bases: [GeneralName]) throws(CertificateDefect) -> Bool {
        guard let domain = name.domain else { return try matches(name, bases) }
        if try matches(name, bases.filter(isMailbox)) { return true }
        return try matches(
            GeneralName(.dns, domain), bases.filter { !isMailbox($0) }.map { GeneralName(.dns, $0.bytes) })
    }

    /// Has OpenSSL compare a name with constraints of its kind, in a certificate that has nothing else.
    private static func matches(_ name: GeneralName, _ bases: [GeneralName]) throws(CertificateDefect) -> Bool {
        guard !bases.isEmpty else { return false }
        let subtrees = DERElement(Tag.field(0), of: bases.map { DERElement(Tag.sequence, of: [$0.element]) })
        let constraints: [UInt8] = DERElement(Tag.sequence, of: [subtrees]).encoded
        let names: [UInt8] = DERElement(Tag.sequence, of: [name.element]).encoded
        switch unsafe martlet_check_names(names, names.count, constraints, constraints.count) {
        case X509_V_OK: return true
        case X509_V_ERR_PERMITTED_VIOLATION: return false
        default: throw malformed
        }
    }

    private static func isMailbox(_ base: GeneralName) -> Bool {
        base.kind == .email && base.bytes.contains(GeneralName.at)
    }

    private static func isValid(_ base: GeneralName) -> Bool {
        if base.kind == .address {
            let rest: ArraySlice<UInt8> = base.bytes.suffix(base.bytes.count / 2).drop { $0 == 0xff }
            let partial: UInt8 = rest.first ?? 0
            return [8, 32].contains(base.bytes.count) && partial.nonzeroBitCount + partial.trailingZeroBitCount == 8
                && rest.dropFirst().allSatisfy { $0 == 0 }
        }
        if isMailbox(base) { return base.domain != nil }
        if base.kind == .uri, GeneralName.address(base.bytes) != nil { return false }
        let hasLeadingDot: Bool = base.bytes.count > 1 && base.bytes.first == GeneralName.dot
        return GeneralName.isDomain(base.bytes.dropFirst(hasLeadingDot ? 1 : 0))
    }
}
