internal import COpenSSL

/// The parts of a certificate that Go reads more strictly than OpenSSL.
package struct CertificateFields {
    private typealias Tag = DERElement.Tag

    let key: SubjectKey
    private(set) var names: [GeneralName] = []
    private(set) var constraints: NameConstraints?
    private(set) var restrictsPolicies: Bool = false
    private(set) var hasUnhandledCriticalExtension: Bool = false

    /// - Throws: If Go cannot parse the certificate, or OpenSSL one of its extensions.
    package init(_ certificate: Certificate) throws(CertificateDefect) {
        let der: [UInt8]
        do throws(PKIError) { der = try certificate.der() } catch {
            throw CertificateDefect("is unreadable (\(error))")
        }
        let outer: [DERElement] = try DERElement(parsing: der[...]).children(atLeast: 3)
        // Serial number, algorithm, issuer, validity, subject and key follow the version.
        let parts: [DERElement] = Array(try outer[0].children().drop { $0.tag == Tag.field(0) })
        let version: Int = unsafe X509_get_version(certificate.handle.raw)
        guard parts.count >= 6, parts[1] == outer[1], (0...Int(X509_VERSION_3)).contains(version),
            unsafe X509_get_extension_flags(certificate.handle.raw) & UInt32(EXFLAG_INVALID) == 0,
            // These also check that a time has the form of RFC 5280.
            unsafe X509_cmp_current_time(X509_get0_notBefore(certificate.handle.raw)) != 0,
            unsafe X509_cmp_current_time(X509_get0_notAfter(certificate.handle.raw)) != 0
        else { throw .encoding }
        guard parts[0].contents.first ?? 0 < 0x80 else { throw CertificateDefect("has a negative serial number") }
        try parts[1].children(atLeast: 1)[0].checkIdentifier()
        try Self.check(name: parts[2])
        try Self.check(name: parts[4])
        key = try SubjectKey(parts[5], of: certificate)
        guard let extensions = parts.last, extensions.tag == Tag.field(3) else { return }
        guard version == Int(X509_VERSION_3) else { throw .encoding }
        var seen: Set<DERElement> = []
        for (index, entry) in try extensions.children(atLeast: 1)[0].children().enumerated() {
            let fields: [DERElement] = try entry.children(atLeast: 2)
            try fields[0].checkIdentifier()
            guard seen.insert(fields[0]).inserted else { throw CertificateDefect("has an extension twice") }
            guard let raw = unsafe X509_get_ext(certificate.handle.raw, Int32(index)) else { throw .encoding }
            let isCritical: Bool = unsafe X509_EXTENSION_get_critical(raw) == 1
            let kind: Int32 = unsafe OBJ_obj2nid(X509_EXTENSION_get_object(raw))
            let isHandled: Bool = try read(kind, fields[fields.count - 1].contents, isCritical: isCritical)
            if isCritical, !isHandled { hasUnhandledCriticalExtension = true }
        }
    }

    /// Returns whether Go understands all of an extension.
    private mutating func read(
        _ kind: Int32, _ value: ArraySlice<UInt8>, isCritical: Bool
    ) throws(CertificateDefect) -> Bool {
        switch kind {
        case NID_key_usage: _ = try DERElement(parsing: value)
        case NID_basic_constraints:
            for field in try Self.sequence(value) where field.tag == Tag.integer { try field.checkInteger() }
        case NID_ext_key_usage: for usage in try Self.sequence(value) { try usage.checkIdentifier() }
        case NID_subject_key_identifier, NID_authority_key_identifier, NID_info_access:
            let element = try DERElement(parsing: value)
            if kind == NID_info_access {
                for method in try Self.identifiers(in: element) { try method.checkIdentifier() }
            }
            if isCritical { throw CertificateDefect("has a critical extension that must not be critical") }
        case NID_subject_alt_name:
            names = try DERElement(parsing: value).children().compactMap(GeneralName.init)
            guard names.allSatisfy(\.isWellFormed) else { throw CertificateDefect("has a malformed alternative name") }
            return !names.isEmpty
        case NID_name_constraints:
            let read = try NameConstraints(DERElement(parsing: value))
            constraints = read
            return !read.hasOtherKinds
        case NID_crl_distribution_points:
            for point in try DERElement(parsing: value).children() {
                guard let name = try point.children().first, name.tag == Tag.field(0) else { continue }
                guard try name.children().first?.tag == Tag.field(0) else {
                    throw CertificateDefect("has a CRL distribution point without a full name")
                }
            }
        case NID_certificate_policies:
            let policies: [DERElement] = try Self.identifiers(in: DERElement(parsing: value))
            guard Set(policies).count == policies.count else { throw CertificateDefect("has a policy twice") }
        case NID_policy_constraints:
            for count in try Self.sequence(value) { try count.checkInteger() }
            restrictsPolicies = true
        case NID_policy_mappings:
            for mapping in try Self.sequence(value) {
                let pair: [UInt8] = try mapping.children().prefix(2).map(\.tag)
                guard mapping.tag == Tag.sequence, pair == [Tag.identifier, Tag.identifier] else { throw .encoding }
            }
            restrictsPolicies = true
        case NID_inhibit_any_policy:
            let count = try DERElement(parsing: value)
            guard count.tag == Tag.integer else { throw .encoding }
            try count.checkInteger()
            restrictsPolicies = true
        default: return false
        }
        return true
    }

    private static func sequence(_ value: ArraySlice<UInt8>) throws(CertificateDefect) -> [DERElement] {
        let list = try DERElement(parsing: value)
        guard list.tag == Tag.sequence else { throw .encoding }
        return try list.children()
    }

    /// Returns the object identifier with which each entry of a list begins.
    private static func identifiers(in list: DERElement) throws(CertificateDefect) -> [DERElement] {
        guard list.tag == Tag.sequence else { throw .encoding }
        return try list.children().map { (entry) throws(CertificateDefect) in
            let first: DERElement = try entry.children(atLeast: 1)[0]
            guard entry.tag == Tag.sequence else { throw .encoding }
            try first.checkIdentifier(bitsMax: .max)
            return first
        }
    }

    private static func check(name: DERElement) throws(CertificateDefect) {
        for part in try name.children() {
            for attribute in try part.children() {
                let fields: [DERElement] = try attribute.children(atLeast: 2)
                try fields[0].checkIdentifier()
                guard isText(fields[1]) else {
                    throw CertificateDefect("has a subject or an issuer with an invalid string")
                }
            }
        }
    }

    private static func isText(_ value: DERElement) -> Bool {
        switch Int32(value.tag) {
        case V_ASN1_UTF8STRING: String(validating: value.contents, as: UTF8.self) != nil
        case V_ASN1_PRINTABLESTRING: value.contents.allSatisfy { $0.isAlphanumeric(or: " '()+,-./:=?*&") }
        case V_ASN1_IA5STRING: value.contents.allSatisfy { $0 < 0x80 }
        case V_ASN1_NUMERICSTRING: value.contents.allSatisfy { " 0123456789".utf8.contains($0) }
        case V_ASN1_T61STRING: true
        case V_ASN1_BMPSTRING: isUCS2(Array(value.contents))
        default: false
        }
    }

    /// Without surrogates and noncharacters.
    private static func isUCS2(_ bytes: [UInt8]) -> Bool {
        guard bytes.count.isMultiple(of: 2) else { return false }
        return stride(from: 0, to: bytes.count, by: 2).allSatisfy { (index: Int) -> Bool in
            let unit: UInt16 = UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1])
            return Unicode.Scalar(unit)?.properties.isNoncharacterCodePoint == false
        }
    }
}

extension UInt8 {
    func isAlphanumeric(or others: String) -> Bool {
        switch self {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a: true
        default: others.utf8.contains(self)
        }
    }
}
