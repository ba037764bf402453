import Encodings
import Manifests
import Posix
import Wire

extension Report {
    /// SARIF 2.1.0, which code scanning services and editors read.
    var sarif: String {
        let findings: [(Verdict, Finding)] = all
        let rules: [Rule] = Rule.allCases.filter(Set(findings.map(\.1.rule)).contains)
        let descriptions: [Value] = rules.map { rule in
            .object(["id": .string(rule.rawValue), "shortDescription": .object(["text": .string(rule.summary)])])
        }
        let run = Value.object([
            "tool": .object(["driver": .object(["name": .string("martlet-wire"), "rules": .list(descriptions)])]),
            "results": .list(findings.map { Self.result($1, $0) }),
        ])
        let log = Value.object([
            "$schema": .string("https://json.schemastore.org/sarif-2.1.0.json"), "version": .string("2.1.0"),
            "runs": .list([run]),
        ])
        return String(decoding: log.json, as: UTF8.self).printable + "\n"
    }

    private static func result(_ finding: Finding, _ verdict: Verdict) -> Value {
        let file: String = repositoryPath(of: finding, verdict)
        let path: String = PercentEncoding.encode(file) { PercentEncoding.isUnreserved($0) || $0 == UInt8(ascii: "/") }
        let location = Value.object([
            "artifactLocation": .object(["uri": .string(file.hasPrefix("/") ? "file://\(path)" : path)]),
            "region": .object(["startLine": .int(Int64(max(1, finding.line)))]),
        ])
        // In SARIF, `[text](target)` is a link.
        let message: String = ((verdict.title.map { "\($0): " } ?? "") + text(finding, verdict)).replacing(
            "](", with: "] (")
        return .object([
            "ruleId": .string(finding.rule.rawValue), "level": .string(finding.severity.rawValue),
            "message": .object(["text": .string(message)]),
            "locations": .list([.object(["physicalLocation": location])]),
        ])
    }
}

extension Value {
    /// Returns a map with these members.
    package static func object(_ members: KeyValuePairs<String, Value>) -> Value { .map(ValueMap(members)) }
}
