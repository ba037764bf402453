import CaseFiles
import Manifests
import OfflineValidation
import Testing

/// Returns the report about a file as text, without the file's name and the rules.
private func findings(in bytes: [UInt8], previous: [UInt8] = []) async throws -> [String] {
    let earlier: [Manifest] = try ManifestReader.read(previous, file: "old").map { try $0.get() }
    let verdicts = try await Validator.check(ManifestReader.read(bytes, file: "f"), previous: earlier)
    return Report(verdicts).rendered(as: .text).split(separator: "\n").map { line in
        Rule.allCases.reduce(String(line.trimmingPrefix("f:"))) { $0.replacing(" [\($1.rawValue)]", with: "") }
    }
}

@Suite struct ValidatorTests {
    /// Lines that begin with `old ` are the previous version. An expected line is the beginning of a finding, and with
    /// ` ... ` also its end.
    @Test(arguments: try ["fields", "context", "updates"].flatMap { try Case.load($0) })
    func examples(_ example: Case) async throws {
        let file: String = example.given.filter { !$0.hasPrefix("old ") }.joined(separator: "\n")
        let old: String = example.given.filter { $0.hasPrefix("old ") }.map { $0.dropFirst(4) }.joined(separator: "\n")
        let found: [String] = try await findings(in: Array(file.utf8), previous: Array(old.utf8))
        let expected: [String] = example.expected.filter { $0 != "none" }
        try #require(found.count == expected.count, "\(found.joined(separator: "\n"))")
        for (line, pattern) in zip(found, expected) {
            let parts: [Substring] = pattern.split(separator: " ... ")
            #expect(line.hasPrefix(parts[0]) && line.hasSuffix(parts.count > 1 ? parts[1] : ""), "\(line)")
        }
    }

    private static let file = """
        # A comment, with an umlaut: ä
        ---
        apiVersion: v1
        kind: Namespace
        metadata: {name: a}
        --- # the second

        apiVersion: v1
        kind: List
        items:
        - apiVersion: v1
          kind: Service
          metadata:
            name: web  # its name
          spec:
            ports:
            - port: 80000
              targetPort: 80
            selecter: {}

        """

    @Test(arguments: ["\n", "\r\n", "\r"], ["UTF-8", "UTF-8 with a mark", "UTF-16LE", "UTF-16BE"])
    func linesDoNotDependOnHowAFileIsSaved(lineEnd: String, encoding: String) async throws {
        let text: String = Self.file.replacing("\n", with: lineEnd)
        let units: [UInt16] = [0xfeff] + text.utf16
        let bytes: [UInt8] =
            switch encoding {
            case "UTF-8": Array(text.utf8)
            case "UTF-16LE": units.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
            case "UTF-16BE": units.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] }
            default: [0xef, 0xbb, 0xbf] + text.utf8
            }
        #expect(
            try await findings(in: bytes) == [
                "17: error: Service web: spec.ports[0].port: Invalid value: 80000: must be between 1 and 65535, inclusive",
                #"19: error: Service web: unknown field "spec.selecter" (did you mean "selector"?)"#,
            ])
    }

    @Test func aFileInLatin1NamesItsLineAndTheRemedy() async throws {
        let found: [String] = try await findings(in: Array("kind: Pod\n# caf".utf8) + [0xe9] + Array(" au lait\n".utf8))
        #expect(found == ["2: error: yaml: invalid trailing UTF-8 octet (save the file as UTF-8)"])
    }

    @Test func helmsOutputNamesTheTemplate() async throws {
        let text =
            "---\n# Source: web/templates/a.yaml\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndta: {}\n"
        #expect(
            try await findings(in: Array(text.utf8)) == [
                #"6: error: ConfigMap a: unknown field "dta" (did you mean "data"?) [web/templates/a.yaml]"#
            ])
    }

    @Test func aListMayBeLargerThanAnObject() throws {
        let item = "- {apiVersion: v1, kind: ConfigMap, data: {a: \(String(repeating: "x", count: 900_000))}}\n"
        let text: String = "apiVersion: v1\nkind: List\nitems:\n" + String(repeating: item, count: 4)
        #expect(try ManifestReader.read(Array(text.utf8), file: "f").map { try $0.get().origin.line } == [4, 5, 6, 7])
    }
}
