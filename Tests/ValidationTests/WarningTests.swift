import APIErrors
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Validation

@Suite("Valid objects") struct WarningTests {
    private static let context = ValidationContext(now: Timestamp(seconds: 1_714_979_289), uid: "u")

    /// A case is an object that is created, or one that is stored, a line `---`, maybe with a
    /// subresource, and what it is replaced by.
    @Test("have the warnings of Kubernetes", arguments: try Case.load("warnings"))
    func warnings(_ example: Case) throws {
        let lines = example.script.map(\.text)
        guard let split = lines.firstIndex(where: { $0.hasPrefix("---") }) else {
            let new = try Self.created(lines)
            #expect(ObjectRules.warnings(for: new, old: nil).map(\.text) == example.expected)
            return
        }
        let subresource = lines[split].split(separator: " ").dropFirst().first.map(String.init)
        let old = try Self.created(Array(lines[..<split]))
        var new = try Self.decoded(Array(lines[(split + 1)...]))
        ObjectRules.prepareForUpdate(&new, old: old, subresource: subresource, Self.context)
        #expect(ObjectRules.warnings(for: new, old: old, subresource: subresource).map(\.text) == example.expected)
    }

    @Test("have at most 100 warnings about pairs of ports or files")
    func bound() throws {
        let ports = Array(repeating: "{containerPort: 80}", count: 1000).joined(separator: ", ")
        let items = Array(repeating: "{key: a, path: b}", count: 1000).joined(separator: ", ")
        let pod = try Self.decoded([
            """
            apiVersion: v1
            kind: Pod
            metadata: {name: web}
            spec:
              containers: [{name: main, image: web, ports: [\(ports)]}]
              volumes: [{name: v, configMap: {name: c, items: [\(items)]}}]
            """
        ])
        let warnings = ObjectRules.warnings(for: pod, old: nil).map(\.text)
        #expect(warnings.count { $0.contains("overlapping paths") } == 100)
        #expect((100..<200).contains(warnings.count { $0.contains("duplicate port definition") }))
    }

    @Test("warn about new finalizers of custom objects that others may have too")
    func finalizers() throws {
        func object(_ finalizers: String) throws -> Message {
            try Self.decoded(["{apiVersion: v1, kind: ConfigMap, metadata: {name: a, finalizers: [\(finalizers)]}}"])
        }
        let new = try object("old, orphan, example.com/a, mine, resources-finalizer.argocd.argoproj.io")
        let end = "to avoid accidental conflicts with other finalizer writers"
        #expect(
            try OtherWarnings.finalizers(of: new, old: object("old")).map(\.text) == [
                #"metadata.finalizers: "mine": prefer a domain-qualified finalizer name \#(end)"#,
                #"metadata.finalizers: "resources-finalizer.argocd.argoproj.io": prefer a domain-qualified finalizer name "#
                    + "including a path (/) \(end)",
            ])
    }

    private static func created(_ lines: [String]) throws -> Message {
        var object = try decoded(lines)
        ObjectRules.prepareForCreate(&object, context)
        return object
    }

    private static func decoded(_ lines: [String]) throws -> Message {
        let yaml = Array(lines.joined(separator: "\n").utf8)
        var object = try ObjectCodec.decode(yaml, .yaml).object
        ObjectRules.applyDefaults(to: &object)
        return object
    }
}
