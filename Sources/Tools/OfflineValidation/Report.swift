import Manifests
import Posix
import Wire

/// The findings of a run, in the formats for people and for CI systems.
package struct Report: Sendable {
    package enum Format: String, CaseIterable, Sendable {
        case text, json, junit, github, sarif
    }

    private let verdicts: [Verdict]
    private let templatesWithoutOutput: Int

    /// - Parameter isError: Says which warnings are reported as errors.
    package init(_ verdicts: [Verdict], templatesWithoutOutput: Int = 0, isError: (Finding) -> Bool = { _ in false }) {
        self.templatesWithoutOutput = templatesWithoutOutput
        var verdicts = verdicts
        for index in verdicts.indices {
            for (number, finding) in verdicts[index].findings.enumerated() where isError(finding) {
                verdicts[index].findings[number].severity = .error
            }
        }
        self.verdicts = verdicts
    }

    package var hasErrors: Bool { count(.error) > 0 }

    /// `12 objects, 1 error, 2 warnings; not checked: 3 objects`
    package var summary: String {
        let counts: [(Int, String)] = [(objectCount, "object"), (count(.error), "error"), (count(.warning), "warning")]
        let unchecked: [(Int, String)] = [(skippedCount, "object"), (notRenderedCount, "unrendered part")].filter {
            $0.0 > 0
        }
        let unused: Int = verdicts.count(where: \.isUnused)
        return [counts, unchecked].filter { !$0.isEmpty }.map { $0.map(Self.counted).joined(separator: ", ") }
            .joined(separator: "; not checked: ")
            + (unused > 0 ? "; unused patches and components: \(unused)" : "")
            + (templatesWithoutOutput > 0 ? "; \(Self.counted(templatesWithoutOutput, "template")) gave no output" : "")
    }

    /// Lines that say what is not checked, each with the way to get it checked.
    package var unchecked: [String] {
        let found = all.filter { $0.1.isUnchecked || $0.1.rule == .missingRenderer }
        return Dictionary(grouping: found) { Self.remedy(for: $0.1) }.map { remedy, group in
            let subjects: [String] = group.map { verdict, finding in
                (finding.rule == .missingSchema ? verdict.identity?.kind : nil) ?? verdict.origin.file
            }
            let names: [String] = Set(subjects).sorted()
            let others: String = names.count > 3 ? " and \(names.count - 3) more" : ""
            return "not checked: \(names.prefix(3).joined(separator: ", "))\(others): \(remedy)".printable
        }.sorted()
    }

    /// Whether something is an error because it is not checked.
    package var failsOnUnchecked: Bool {
        all.contains { $0.1.severity == .error && $0.1.isUnchecked }
    }

    private static func remedy(for finding: Finding) -> String {
        switch finding.rule {
        case .missingSchema:
            "pass the CRDs with --schemas, or use --schemas https://raw.githubusercontent.com/datreeio/CRDs-catalog/main"
        case .notChecked: "check it with `kubectl apply --dry-run=server`, and exclude it in .martlet.yaml"
        default:
            finding.suggestion ?? "pipe the rendered objects into this command, and exclude the file in .martlet.yaml"
        }
    }

    package static func counted(_ count: Int, _ noun: String) -> String { "\(count) \(noun)\(count == 1 ? "" : "s")" }

    package func rendered(as format: Format) -> String {
        switch format {
        case .text: all.map { Self.line($1, $0) + "\n" }.joined()
        case .json: json
        case .junit: junit
        case .sarif: sarif
        case .github: all.map { Self.annotation($1, $0) + "\n" }.joined()
        }
    }

    var all: [(Verdict, Finding)] { verdicts.flatMap { verdict in verdict.findings.map { (verdict, $0) } } }
    private var objectCount: Int { verdicts.count { $0.identity != nil } }
    private var skippedCount: Int { verdicts.count { $0.isSkipped && $0.identity != nil } }
    private var notRenderedCount: Int { verdicts.count { $0.isSkipped && $0.identity == nil } }
    private func count(_ severity: Finding.Severity) -> Int { all.count { $0.1.severity == severity } }

    // MARK: Text

    private static func line(_ finding: Finding, _ verdict: Verdict) -> String {
        let subject: String = verdict.title.map { "\($0): " } ?? ""
        let start = "\(finding.file ?? verdict.origin.file):\(finding.line): \(finding.severity): \(subject)"
        // A message may have a diff or a CEL excerpt. The bar keeps its lines from passing for findings or CI commands.
        return start.printable + text(finding, verdict).printableLines.joined(separator: "\n  | ")
            + " [\(finding.rule.rawValue)]"
    }

    static func text(_ finding: Finding, _ verdict: Verdict) -> String {
        let message: Substring = finding.message.hasSuffix("\n") ? finding.message.dropLast() : finding.message[...]
        let others: String = finding.otherUnitCount > 0 ? " and \(finding.otherUnitCount) more" : ""
        return message + (finding.suggestion.map { " (\($0))" } ?? "")
            + (verdict.origin.template.map { " [\($0)]" } ?? "") + (verdict.unit.map { " [in \($0)\(others)]" } ?? "")
    }

    /// Applies `replacement`, and makes the remaining control characters visible.
    private static func escaped(_ text: String, _ replacement: (Unicode.Scalar) -> String?) -> String {
        text.unicodeScalars.reduce(into: "") { result, scalar in
            result += replacement(scalar) ?? String(scalar)
        }.printable
    }

    // MARK: GitHub Actions

    private static func annotation(_ finding: Finding, _ verdict: Verdict) -> String {
        let inData: [Unicode.Scalar: String] = ["%": "%25", "\r": "%0D", "\n": "%0A"]
        func property(_ text: String) -> String { escaped(text) { inData[$0] ?? [":": "%3A", ",": "%2C"][$0] } }
        let title: String = verdict.title.map { ",title=\(property($0))" } ?? ""
        let message: String = escaped(text(finding, verdict)) { inData[$0] }
        let file: String = repositoryPath(of: finding, verdict)
        return
            "::\(finding.severity) file=\(property(file)),line=\(finding.line)\(title)::\(message) [\(finding.rule.rawValue)]"
    }

    /// GitHub matches the path with those of the repository, whose root is the working directory.
    static func repositoryPath(of finding: Finding, _ verdict: Verdict) -> String {
        String((finding.file ?? verdict.origin.file).trimmingPrefix(Files.absolute("")).trimmingPrefix("./"))
    }

    // MARK: JSON

    private var json: String {
        let findings: [Value] = all.map { verdict, finding in
            var entry = ValueMap()
            let texts: [String: String?] = [
                "rule": finding.rule.rawValue, "cause": finding.cause, "path": finding.path, "unit": verdict.unit,
                "file": finding.file ?? verdict.origin.file, "severity": finding.severity.rawValue,
                "field": finding.field,
                "message": finding.message, "suggestion": finding.suggestion, "template": verdict.origin.template,
                "apiVersion": verdict.identity?.apiVersion, "kind": verdict.identity?.kind,
                "namespace": verdict.identity?.namespace, "name": verdict.identity?.name,
            ]
            for case (let key, let text?) in texts where !text.isEmpty { entry[key] = .string(text) }
            entry["line"] = .int(Int64(finding.line))
            if finding.otherUnitCount > 0 { entry["otherUnits"] = .int(Int64(finding.otherUnitCount)) }
            return .map(entry)
        }
        var report = ValueMap()
        report["findings"] = .list(findings)
        report["objects"] = .int(Int64(objectCount))
        report["skipped"] = .int(Int64(skippedCount))
        report["notRendered"] = .int(Int64(notRenderedCount))
        report["templatesWithoutOutput"] = .int(Int64(templatesWithoutOutput))
        report["errors"] = .int(Int64(count(.error)))
        report["warnings"] = .int(Int64(count(.warning)))
        return String(decoding: Value.map(report).json, as: UTF8.self).printable + "\n"
    }

    // MARK: JUnit

    /// Has a test suite for each file, and a test case for each object.
    private var junit: String {
        let files: [String: [Verdict]] = Dictionary(grouping: verdicts, by: \.origin.file)
        var lines = [
            #"<?xml version="1.0" encoding="UTF-8"?>"#, #"<testsuites name="martlet-wire" \#(Self.counts(verdicts))>"#,
        ]
        for (file, verdicts) in files.sorted(by: { $0.key < $1.key }) {
            lines.append(#"  <testsuite name="\#(Self.xml(file))" \#(Self.counts(verdicts))>"#)
            lines += verdicts.flatMap(Self.testCase)
            lines.append("  </testsuite>")
        }
        return (lines + ["</testsuites>", ""]).joined(separator: "\n")
    }

    private static func counts(_ verdicts: [Verdict]) -> String {
        let failures: Int = verdicts.count { !$0.findings(.error).isEmpty }
        let skipped: Int = verdicts.count { $0.isSkipped && $0.findings(.error).isEmpty }
        return #"tests="\#(verdicts.count)" failures="\#(failures)" errors="0" skipped="\#(skipped)""#
    }

    private static func testCase(_ verdict: Verdict) -> [String] {
        func text(_ findings: [Finding]) -> String {
            xml(findings.map { Self.line($0, verdict) }.joined(separator: "\n"))
        }
        let file: String = xml(verdict.origin.file)
        let line: Int = verdict.origin.line ?? 1
        let name: String = xml(verdict.title ?? "line \(line)")
        var lines = [#"    <testcase name="\#(name)" classname="\#(file)" file="\#(file)" line="\#(line)">"#]
        let errors: [Finding] = verdict.findings(.error)
        let warnings: [Finding] = verdict.findings(.warning)
        if let first = errors.first {
            lines.append(#"      <failure message="\#(xml(first.message))">\#(text(errors))</failure>"#)
        } else if verdict.isSkipped {
            lines.append("      <skipped/>")
        }
        if !warnings.isEmpty { lines.append("      <system-out>\(text(warnings))</system-out>") }
        return lines + ["    </testcase>"]
    }

    private static func xml(_ text: String) -> String {
        let entities: [Unicode.Scalar: String] = [
            "&": "&amp;", "<": "&lt;", ">": "&gt;", "\"": "&quot;", "\n": "&#10;",
        ]
        return escaped(text) { entities[$0] }
    }
}

extension Verdict {
    /// `Deployment shop/web`
    var title: String? { identity?.title }

    fileprivate func findings(_ severity: Finding.Severity) -> [Finding] { findings.filter { $0.severity == severity } }
}

extension ObjectIdentity {
    /// `Deployment shop/web`
    package var title: String {
        name.isEmpty ? kind : "\(kind) \([namespace, name].filter { !$0.isEmpty }.joined(separator: "/"))"
    }
}
