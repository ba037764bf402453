import Encodings
import Manifests
import OfflineValidation
import Wire

/// An object whose placeholders are replaced: variables by their values, and unknown values by stand-ins.
struct Substitution {
    private struct Field {
        let path: String
        let isUnknown: Bool
        let isEncrypted: Bool
        /// How many types the server has rejected for the field.
        var attempts = 0
    }

    private let original: Manifest
    private let variables: [String: String]
    /// By their paths in the form of ``normalized(_:)``.
    private var fields: [String: Field] = [:]

    /// A string, a number, a Boolean, and no value.
    static let typeCount = 4

    /// The variant that replaces only the variables that have a value.
    static let withoutStandIns = 2

    /// Returns nil if the object has no placeholder.
    init?(_ manifest: Manifest, variables: [String: String]) {
        original = manifest
        self.variables = variables
        _ = applied(variant: 0)
        if fields.isEmpty { return nil }
    }

    /// Returns the object, or another version of it. The stand-ins of the variants 0 and 1 differ.
    mutating func applied(to version: Manifest? = nil, variant: Int) -> Manifest {
        var manifest: Manifest = version ?? original
        guard let object = manifest.content, let result = replaced(.map(object), at: "", variant).asMap else {
            return manifest
        }
        manifest.bytes = Value.map(result).json
        manifest.identity = ObjectIdentity(result)
        return manifest
    }

    /// Chooses the next type for the fields that have the wrong one. Returns whether there is such a field.
    mutating func adapt(to findings: [Finding]) -> Bool {
        let paths = Set(findings.filter { $0.rule == .wrongType }.map { Self.normalized($0.path) }).filter {
            fields[$0] != nil
        }
        for path in paths { fields[path]?.attempts += 1 }
        return !paths.isEmpty
    }

    /// Returns the findings that hold whatever the unknown values are.
    ///
    /// - Parameter others: The findings with the other stand-ins.
    func certain(_ findings: [Finding], others: [Finding]) -> [Finding] {
        let unknown: [String] = fields.filter(\.value.isUnknown).map(\.key)
        // An unknown value of an enumeration, such as a Service's type, decides which of its siblings are allowed.
        let undecided: [String] = findings.filter { $0.rule == .unsupportedValue }.map { Self.normalized($0.path) }
            .filter(unknown.contains)
        return findings.filter(Set(others).contains).filter { finding in
            if finding.rule == .unknownField || finding.rule == .duplicateField { return true }
            let path: String = Self.normalized(finding.path)
            let isAboutPresence: Bool = finding.rule == .forbiddenValue || finding.rule == .requiredValue
            if isAboutPresence, undecided.contains(where: { Self.contains(Self.parent($0), path) }) { return false }
            if finding.rule == .invalidValue, undecided.contains(Self.parent(path) + ".type") { return false }
            // An expression may read every field below the one that it is reported at.
            let isExpression: Bool =
                finding.rule == .admissionPolicy
                || original.identity.isCustom && (finding.rule == .invalidValue || finding.rule == .forbiddenValue)
            // The server moves the stringData of a Secret to its data.
            let written: [String] = [path] + (path.hasPrefix(".data.") ? [".stringData" + path.dropFirst(5)] : [])
            return !unknown.contains { field in
                written.contains { Self.contains(field, $0) } || isExpression && Self.contains(path, field)
            }
        }
    }

    /// Returns the findings about an update that ``certain(_:others:)`` drops, because their messages quote a stand-in.
    ///
    /// A variable has one value in both versions, so they differ whatever it is. A new variable may have the old value.
    func updates(_ findings: [Finding], others: [Finding], from previous: Manifest) -> [Finding] {
        guard previous.bytes != original.bytes else { return [] }
        let hasSameVariables = unknownValues(in: previous) == unknownValues(in: original)
        let reported = certain(findings, others: others)
        return findings.compactMap { finding in
            guard finding.isAboutUpdate && finding.rule != .admissionPolicy || finding.rule == .unusablePrevious,
                !reported.contains(finding),
                others.contains(where: { ($0.rule, $0.path, $0.cause) == (finding.rule, finding.path, finding.cause) })
            else { return nil }
            var finding = finding
            finding.value = nil
            if finding.rule == .unusablePrevious {
                finding.message = "checked as a new object, because its previous version has unknown values"
            } else if hasSameVariables {
                finding.message = "\(finding.field): an update cannot make this change"
            } else {
                finding.severity = .warning
                finding.message = "\(finding.field): the update is rejected, unless its variables keep the old values"
            }
            return finding
        }
    }

    private func unknownValues(in manifest: Manifest) -> [ArraySlice<UInt8>] {
        Placeholder.all(in: manifest.bytes).filter { $0.variable.flatMap { variables[$0] } == nil }
            .map { manifest.bytes[$0.range] }
    }

    /// Returns a finding for the unknown values that the server rejects as they are written, other than encrypted ones.
    ///
    /// - Parameter certain: The findings that are reported anyway.
    func doubts(about findings: [Finding], besides certain: [Finding]) -> [Finding] {
        let dropped: [Finding] = findings.filter { finding in
            finding.severity == .error && finding.rule != .unknownField && !finding.isAboutUpdate
                && !certain.contains { ($0.rule, $0.path) == (finding.rule, finding.path) }
        }
        let unknown = fields.filter { $0.value.isUnknown && !$0.value.isEncrypted }.sorted { $0.key < $1.key }
        var causes: [(field: Field, line: Int)] = unknown.compactMap { path, field in
            dropped.first { Self.normalized($0.path) == path }.map { (field, $0.line) }
        }
        // A rule can reject one field because of another.
        let others: [Finding] = dropped.filter { fields[Self.normalized($0.path)]?.isEncrypted != true }
        if causes.isEmpty, let field = unknown.first?.value, let other = others.first { causes = [(field, other.line)] }
        return causes.map { field, line in
            Finding(
                rule: .placeholder, severity: .warning, line: line, field: field.path,
                message: "\(field.path): the value is invalid, but has a variable",
                suggestion: "give the variable a value under variables in \(RepositorySettings.fileName)")
        }
    }

    private mutating func replaced(_ value: Value, at path: String, _ variant: Int) -> Value {
        switch value {
        case .list(let list): return .list(list.enumerated().map { replaced($1, at: "\(path)[\($0)]", variant) })
        case .map(let map):
            let entries: [(key: String, value: Value)] = map.entries.map { entry in
                let inner: String = path.isEmpty ? entry.key : "\(path).\(entry.key)"
                let key: String = replaced(text: entry.key, at: inner, variant) ?? entry.key
                return (key, replaced(entry.value, at: inner, variant))
            }
            return .map(ValueMap(entries))
        case .string(let written):
            guard let text = replaced(text: written, at: path, variant), let field = fields[Self.normalized(path)]
            else { return value }
            guard field.attempts > 0 else { return .string(text) }
            guard field.isUnknown else {
                return (try? ConfigurationFile(whole: Array(text.utf8)))?.documents.first?.value ?? .string(text)
            }
            if variant == Self.withoutStandIns { return .string(text) }
            return [.int(variant == 0 ? 1 : 31_999), .bool(variant == 0), .null][min(field.attempts - 1, 2)]
        default: return value
        }
    }

    /// Returns nil if the text has no placeholder.
    private mutating func replaced(text: String, at path: String, _ variant: Int) -> String? {
        let bytes = Array(text.utf8)
        let placeholders: [Placeholder] = Placeholder.all(in: bytes)
        guard !placeholders.isEmpty else { return nil }
        var result: [UInt8] = []
        var position = 0
        var isUnknown = false
        for placeholder in placeholders {
            let known: String? = placeholder.variable.flatMap { variables[$0] }
            if known == nil { isUnknown = true }
            result += bytes[position..<placeholder.range.lowerBound]
            result += (known ?? Self.standIn(for: bytes[placeholder.range], variant)).utf8
            position = placeholder.range.upperBound
        }
        let key: String = Self.normalized(path)
        fields[key] =
            fields[key]
            ?? Field(path: path, isUnknown: isUnknown, isEncrypted: text.hasPrefix("ENC["))
        return String(decoding: result + bytes[position...], as: UTF8.self)
    }

    /// Is a valid name and valid base64. Equal placeholders get equal stand-ins, so that selectors still match labels.
    private static func standIn(for text: ArraySlice<UInt8>, _ variant: Int) -> String {
        if variant == withoutStandIns { return String(decoding: text, as: UTF8.self) }
        // SOPS encrypts the same value differently each time.
        let hash: UInt64 =
            text.starts(with: "ENC[".utf8) ? 0 : text.reduce(0) { ($0 &* 131 &+ UInt64($1)) % 0xfff_ffc7 }
        return (variant == 0 ? "x" : "y") + Hexadecimal.text(hash, digits: 7)
    }

    /// `.spec.ports.0.port`, since a path may have a key after a dot or in brackets.
    private static func normalized(_ path: String) -> String {
        path.split { ".[]".contains($0) }.map { ".\($0)" }.joined()
    }

    private static func parent(_ path: String) -> String {
        String(path[..<(path.lastIndex(of: ".") ?? path.startIndex)])
    }

    private static func contains(_ outer: String, _ inner: String) -> Bool {
        inner == outer || inner.hasPrefix(outer + ".")
    }
}
