import Manifests
import Wire

extension DeployedSource {
    /// Records what a source that is not rendered as deployed may read here. A wrong guess only names it in a diff.
    ///
    /// - Parameter part: The part of the object that describes the source.
    mutating func addInputs(namedIn part: ValueMap) {
        guard !findings.isEmpty else { return }
        let root: Path = deployments.root
        let bases: [Path] = deployment.inputs.filter(\.isDirectory)
        for text in Self.paths(in: part) where !text.contains("://") {
            let names: [String] = text.split(separator: "/").map(String.init)
            let rest: ArraySlice<String> = names.dropFirst(text.hasPrefix("$") ? 1 : 0).drop { $0 == ".." || $0 == "." }
            let fixed: String = rest.prefix { name in !name.contains { "*?[{$".contains($0) } }.joined(separator: "/")
            // The depth of a generated path is not known.
            let above: [Path] = names.contains("..") ? bases.flatMap { Array($0.lineage) } : bases
            let starts: [Path] = text.hasPrefix("$") || text.hasPrefix("/") ? [root] : above
            let found: [Path] = starts.map { $0.appending(fixed).resolved }.filter { root.contains($0) && $0.exists }
            deployment.inputs += found.filter { $0 != root }
            guard found.contains(root), let last = rest.last else { continue }
            // Without a fixed directory, only the last name tells the inputs from the rest of the repository.
            let name: String =
                last.lastIndex(of: "}").map { "*\(last[$0...].dropFirst())" } ?? (last.contains("$") ? "*" : last)
            deployment.inputs += PathPattern("**/\(name)", in: root).matches(in: root).filter {
                name != "*" || ChangedFiles.mayBeInput($0)
            }
        }
        guard case .unavailable? = source else { return }
        for reference in part.maps("valuesFrom") + part.map("postBuild").maps("substituteFrom") {
            _ = object(reference)
        }
    }

    private static func paths(in map: ValueMap) -> [String] {
        let fromRoot: [String] = map.texts("valuesFiles") + map.maps("git", "files").map { $0.text("path") }
        var found: [String] = map.texts("valueFiles") + map.texts("components")
        found += fromRoot.map { "/\($0)" }
        found += map.maps("fileParameters").map { $0.text("path") }
        for entry in map.entries where !["values", "valuesObject"].contains(entry.key) {
            for case .map(let member) in entry.value.asList ?? [entry.value] { found += paths(in: member) }
        }
        return found
    }
}
