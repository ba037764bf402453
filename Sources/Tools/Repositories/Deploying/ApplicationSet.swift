import Manifests
import Wire

/// The Applications that the list generators of an ApplicationSet create.
struct ApplicationSet {
    private(set) var applications: [Manifest] = []
    /// Why there may be others.
    private(set) var gaps: Set<String> = []
    private let spec: ValueMap

    static let qualifiedKind = "ApplicationSet.argoproj.io"
    private static let expandedBytesMax: Int = 256 << 20

    init?(_ manifest: Manifest) {
        guard manifest.identity.qualifiedKind == Self.qualifiedKind, let content = manifest.content else { return nil }
        spec = content.map("spec")
        guard spec["templatePatch"] == nil else {
            gaps = ["spec.templatePatch is not supported"]
            return
        }
        // No element can add more than its own size for each byte of the template.
        let elementBytes: Int = spec["generators"]?.json.count ?? 1
        guard Value.map(spec.map("template")).json.count <= Self.expandedBytesMax / elementBytes else {
            gaps = ["it is too large to expand"]
            return
        }
        for (index, generator) in spec.maps("generators").enumerated() {
            let others: [String] =
                generator.entries.map(\.key).filter { $0 != "list" }
                + generator.map("list").keys(otherThan: "elements").map { "list.\($0)" }
            gaps.formUnion(others.map { "spec.generators[\(index)].\($0) is not supported" })
            for element in generator.maps("list", "elements") where others.isEmpty { add(element, of: manifest) }
        }
    }

    /// Those of the template.
    var sources: [ValueMap] { spec.maps("template", "spec", "sources") + [spec.map("template", "spec", "source")] }

    /// The directories of the repository below which the Applications can have their sources.
    var directories: [String] {
        let searched: [String] = spec.maps("generators").flatMap { $0.maps("git", "directories") }.map {
            Placeholder.fixedPart(of: $0.text("path"))
        }
        let paths: [String] = sources.compactMap { $0["path"]?.asString }
        return paths.map(Placeholder.fixedPart).flatMap { $0.isEmpty && !searched.isEmpty ? searched : [$0] }
    }

    private mutating func add(_ element: ValueMap, of manifest: Manifest) {
        var isComplete = true
        var object: ValueMap? = Value.map(spec.map("template")).replacingStrings { [self] text, _ in
            let result: String? = filled(text: text, element)
            if result == nil { isComplete = false }
            return .string(result ?? text)
        }.asMap
        object?["apiVersion"] = .string(manifest.identity.apiVersion)
        object?["kind"] = .string("Application")
        guard isComplete, let object,
            let application = ManifestReader.read(Value.map(object).json, file: manifest.origin.file).first?.manifest
        else {
            gaps.insert("its template needs more than the parameters of its list")
            return
        }
        applications.append(application)
    }

    private func filled(text: String, _ element: ValueMap) -> String? {
        let isGo: Bool = spec["goTemplate"] == .bool(true)
        var result = ""
        var rest: Substring = text[...]
        while let start = rest.firstRange(of: "{{"), let end = rest[start.upperBound...].firstRange(of: "}}") {
            let name = String(rest[start.upperBound..<end.lowerBound].trimmed)
            var nested: Value? = name.hasPrefix(".") == isGo ? .map(element) : nil
            for key in name.split(separator: ".") { nested = nested?.asMap?[String(key)] }
            let known: String? = (isGo ? nested : element[name] ?? nested)?.scalarText
            guard known != nil || !isGo else { return nil }
            result += rest[..<start.lowerBound]
            // Without Go templates, Argo CD leaves an unknown parameter as it is.
            result += known ?? String(rest[start.lowerBound..<end.upperBound])
            rest = rest[end.upperBound...]
        }
        return result + rest
    }
}
