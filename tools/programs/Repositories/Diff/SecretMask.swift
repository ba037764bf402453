import Encodings
import Manifests
import OfflineValidation
import Wire

/// Removes the values of Secrets from a report, wherever a template or a patch has copied them.
struct SecretMask {
    /// By their first bytes.
    private var values: [ArraySlice<UInt8>: Set<[UInt8]>] = [:]

    /// Shorter values, such as `true` or `admin`, occur everywhere by chance.
    private static let bytesMin = 6

    init(_ secrets: [[UInt8]]) {
        for secret in secrets where secret.count >= Self.bytesMin {
            for form in [Base64.encode(secret)] + Self.lines(of: secret).flatMap(Self.forms) {
                let bytes = Array(form.utf8)
                values[bytes.prefix(Self.bytesMin), default: []].insert(bytes)
            }
        }
    }

    /// A copy of several lines can have another indentation.
    static func lines(of value: [UInt8]) -> [String] {
        value.textLines.map { String($0.trimmed) }.filter { $0.utf8.count >= bytesMin }
    }

    /// Returns a line as it is, as in JSON, and as in a URL.
    static func forms(of line: String) -> [String] {
        let escaped = String(decoding: Value.string(line).json.dropFirst().dropLast(), as: UTF8.self)
        return [line, escaped, PercentEncoding.encode(line)]
    }

    /// A reference to a variable, such as `$(PASSWORD)`, is no password.
    static func passwordsOfURLs(in bytes: [UInt8]) -> [Range<Int>] {
        let delimiters: [UInt8] = Array("/\"".utf8)
        var found: [Range<Int>] = []
        for index in bytes.indices where bytes[index] == UInt8(ascii: ":") && bytes[index...].starts(with: "://".utf8) {
            let authority: ArraySlice<UInt8> = bytes[index...].dropFirst(3).prefix {
                $0 > 0x20 && !delimiters.contains($0)
            }
            guard let end = authority.lastIndex(of: UInt8(ascii: "@")),
                let colon = authority[..<end].firstIndex(of: UInt8(ascii: ":")), colon + 1 < end,
                !authority[colon...].starts(with: ":$(".utf8), !authority[colon...].starts(with: ":${".utf8)
            else { continue }
            found.append((colon + 1)..<end)
        }
        return found
    }

    /// For a rejected string that may be a short or a transformed copy.
    static func withoutValue(_ given: Finding) -> Finding {
        guard let value = given.value, !value.isEmpty else { return given }
        var finding: Finding = given
        finding.message = forms(of: value).reduce(given.message) { $0.replacing("\"\($1)\"", with: "(hidden)") }
        finding.value = "(hidden)"
        finding.suggestion = nil
        return finding
    }

    func masked(_ report: DiffReport) -> DiffReport {
        let units: [UnitChange] = report.units.map {
            UnitChange(
                title: masked(text: $0.title), previousTitles: $0.previousTitles.map(masked(text:)),
                objects: $0.objects.map(masked(object:)))
        }
        var omissions: [Omission] = report.omissions
        for (index, omission) in report.omissions.enumerated() {
            omissions[index].unit = masked(text: omission.unit)
            omissions[index].reason = masked(text: omission.reason)
        }
        return DiffReport(units: units, omissions: omissions)
    }

    /// Programs rely on fields and names, so a name is hidden only if it is the rejected value.
    func masked(verdict: Verdict) -> Verdict {
        var identity: ObjectIdentity? = verdict.identity
        let findings: [Finding] = verdict.findings.map(masked(finding:))
        for finding in findings {
            guard let value = finding.value, value.contains("(hidden)") else { continue }
            if finding.field == "metadata.name" { identity?.name = value }
            if finding.field == "metadata.namespace" { identity?.namespace = value }
        }
        var result = Verdict(origin: verdict.origin, identity: identity, findings: findings)
        result.isSkipped = verdict.isSkipped
        result.unit = verdict.unit
        return result
    }

    private func masked(finding given: Finding) -> Finding {
        var finding: Finding = given
        finding.value = given.value.map(masked(text:))
        let field: String = given.message.hasPrefix(given.field) ? given.field : ""
        finding.message = field + masked(text: String(given.message.dropFirst(field.count)))
        if finding.value != given.value { finding.suggestion = given.suggestion.map(masked(text:)) }
        return finding
    }

    private func masked(identity given: ObjectIdentity) -> ObjectIdentity {
        var identity: ObjectIdentity = given
        identity.name = masked(text: given.name)
        identity.namespace = masked(text: given.namespace)
        return identity
    }

    private func masked(object: ObjectChange) -> ObjectChange {
        let fields: [FieldChange] = object.fields.map { given in
            var field: FieldChange = given
            field.path = masked(text: given.path)
            field.old = given.old.map(masked(value:))
            field.new = given.new.map(masked(value:))
            return field.old == field.new ? field.hidden : field
        }
        return ObjectChange(
            kind: object.kind, identity: masked(identity: object.identity), file: object.file, fields: fields,
            randomFields: object.randomFields.map(masked(text:)),
            marks: object.marks.map { ObjectChange.Mark(kind: $0.kind, message: masked(text: $0.message)) })
    }

    private func masked(value: Value) -> Value {
        switch value {
        case .list(let list): return .list(list.map(masked(value:)))
        case .map(let map):
            var result = ValueMap()
            for entry in map.entries { result[masked(text: entry.key)] = masked(value: entry.value) }
            return .map(result)
        default:
            guard let text = value.scalarText, case let result = masked(text: text), result != text else {
                return value
            }
            return .string(result)
        }
    }

    func masked(text: String) -> String {
        let bytes = Array(text.utf8)
        var result: [UInt8] = []
        var hiddenEnd = 0
        for index in bytes.indices {
            let rest: ArraySlice<UInt8> = bytes[index...]
            for value in values[rest.prefix(Self.bytesMin)] ?? [] where rest.starts(with: value) {
                if index >= hiddenEnd { result += "(hidden)".utf8 }
                hiddenEnd = max(hiddenEnd, index + value.count)
            }
            if index >= hiddenEnd { result.append(bytes[index]) }
        }
        for range in Self.passwordsOfURLs(in: result).reversed() {
            result.replaceSubrange(range, with: "(hidden)".utf8)
        }
        return String(decoding: result, as: UTF8.self)
    }
}
