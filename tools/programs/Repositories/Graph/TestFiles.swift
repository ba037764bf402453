import Glibc
import Manifests
import Wire

/// Finds the files of Chainsaw, Kyverno and KUTTL tests. They have patterns and expressions in place of objects.
enum TestFiles {
    private static let groups: Set = ["chainsaw.kyverno.io", "cli.kyverno.io"]
    private static let pathKeys: Set = [
        "file", "resources", "patchedResource", "patchedResources", "generatedResource",
    ]

    /// Returns the files that the document of a test names.
    static func named(by manifest: Manifest) -> [Path] {
        guard groups.contains(manifest.identity.group), let outline = manifest.outline else { return [] }
        let directory: Path = Path(resolving: manifest.origin.file).parent
        return patterns(in: outline, key: "", isApplied: false).flatMap { text, isApplied -> [Path] in
            let pattern: Path = directory.appending(text)
            // What a test applies from elsewhere is the project's own manifest.
            guard !isApplied || directory.contains(pattern) else { return [] }
            return pattern.parent.entries.filter { unsafe fnmatch(pattern.name, $0.name, 0) == 0 }.map(\.resolved)
        }
    }

    /// KUTTL finds its assertions by their names, such as `01-assert.yaml`.
    static func isAssertion(_ file: Path) -> Bool {
        let rest: Substring = file.name.drop(while: \.isNumber)
        return file.name.first?.isNumber == true && ["-assert", "-errors."].contains { rest.hasPrefix($0) }
    }

    private static func patterns(in node: Outline, key: String, isApplied: Bool) -> [(String, isApplied: Bool)] {
        if let text = node.text { return pathKeys.contains(key) ? [(text, isApplied || key == "resources")] : [] }
        return node.elements.flatMap { patterns(in: $0, key: key, isApplied: isApplied) }
            + node.members.flatMap { patterns(in: $0.value, key: $0.key, isApplied: key == "apply" || key == "create") }
    }
}
