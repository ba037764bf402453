import CaseFiles
import Manifests
import OfflineValidation
import Testing

private func entries(_ text: String) -> [ManifestReader.Entry] { ManifestReader.read(Array(text.utf8), file: "f") }

private func rules(_ verdicts: [Verdict]) -> [Rule] { verdicts.flatMap(\.findings).map(\.rule) }

@Suite struct FindingTests {
    /// Each expected line `target VERSION [GATES]` is followed by its findings: line, severity, rule, path and cause.
    @Test(arguments: try ["lines", "dependents", "versions"].flatMap { try Case.load($0) })
    func examples(_ example: Case) async throws {
        var found: [String] = []
        for heading in example.expected where heading.hasPrefix("target ") {
            let words = heading.split(separator: " ").map(String.init)
            var settings = Validator.Settings()
            settings.target = try Target(version: words[1], featureGates: words.dropFirst(2).joined())
            let verdicts = try await Validator.check(entries(example.given.joined(separator: "\n")), settings: settings)
            found.append(heading)
            for finding in verdicts.flatMap(\.findings) {
                let parts = [
                    "\(finding.line)", finding.severity.rawValue, finding.rule.rawValue, finding.path, finding.cause,
                ]
                found.append(parts.filter { !$0.isEmpty }.joined(separator: " "))
            }
        }
        #expect(!found.isEmpty && found == example.expected, "\(found.joined(separator: "\n"))")
    }

    @Test(arguments: [(200_000, []), (300_000, [Rule.clientSideApply]), (2_000_000, [.clientSideApply, .objectSize])])
    func largeObjects(size: Int, expected: [Rule]) async throws {
        let container = "{name: a, image: a, args: [\(String(repeating: "x", count: size))]}"
        let pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [\(container)]}"
        let verdicts = try await Validator.check(entries(pod))
        #expect(rules(verdicts) == expected)
        #expect(verdicts.flatMap(\.findings).contains { $0.severity == .error } == expected.contains(.objectSize))
    }

    @Test func unitsShareOnlyWhatIsDefined() async throws {
        func definition(_ type: String) -> [ManifestReader.Entry] {
            entries(
                """
                apiVersion: apiextensions.k8s.io/v1
                kind: CustomResourceDefinition
                metadata: {name: boats.example.com}
                spec:
                  group: example.com
                  scope: Namespaced
                  names: {plural: boats, kind: Boat}
                  versions:
                  - name: v1
                    served: true
                    storage: true
                    schema: {openAPIV3Schema: {type: object, properties: {seats: {type: \(type)}}}}
                """)
        }
        let boat = entries("apiVersion: example.com/v1\nkind: Boat\nmetadata: {name: a}\nseats: 2")
        let namespace = entries("apiVersion: v1\nkind: Namespace\nmetadata: {name: a}")
        let validator = try Validator()
        #expect(rules(try await validator.check(boat + namespace)) == [.missingSchema])
        try validator.define(definition("string")[0].get())
        for _ in 0..<2 {
            #expect(rules(try await validator.check(boat + namespace + definition("integer"))) == [])
            #expect(rules(try await validator.check(boat + namespace)) == [.wrongType])
        }
        try validator.define(definition("integer")[0].get())
        // More units than one store takes.
        for _ in 0..<130 { #expect(rules(try await validator.check(boat + namespace)) == []) }
        try validator.close()
    }

    @Test(arguments: [
        ("1.32", "", "use 1.33 to 1.37"), ("latest", "", "use 1.33 to 1.37"),
        ("1.36", "HPAScaleToZero", "missing bool value"),
        ("1.36", "HPAScaleToZer=true", "did you mean HPAScaleToZero?"),
        ("v1.33.4-gke.1", "EnvFiles=true", "it needs v1.34"),
        ("1.36", "ImageVolume=false", "locked"), ("1.33", "RelaxedDNSSearchValidation=false", "cannot be checked"),
    ])
    func unusableTargets(version: String, gates: String, remedy: String) {
        let problem = #expect(throws: Target.Problem.self) { try Target(version: version, featureGates: gates) }
        #expect(problem?.description.contains(remedy) == true)
    }
}
