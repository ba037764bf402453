import Manifests
import OfflineValidation
import Wire

/// Moves the findings about a rendered unit to the lines of its source files.
///
/// A source that cannot be read or parsed has no lines, so its findings are at line 1.
final class SourceMap {
    private typealias Document = (value: Value, outline: Outline)

    private let unit: Unit
    private let names: PathNames
    private var parsed: [Path: [Document]] = [:]
    private var templates: [Path: TemplateLines] = [:]

    init(_ unit: Unit, _ names: PathNames) {
        self.unit = unit
        self.names = names
    }

    func located(_ rendered: Verdict, of manifest: Manifest?) -> Verdict {
        var verdict: Verdict = rendered
        verdict.unit = unit.title(names)
        // The problems in the output of kustomize have their lines.
        guard manifest != nil || unit.release != nil else { return verdict }
        verdict.origin.line = 1
        for (index, finding) in rendered.findings.enumerated() {
            verdict.findings[index].line = 1
            guard let manifest, manifest.origin.template == nil else { continue }
            let source = Path(resolving: manifest.origin.file)
            let field = RenderedField(finding, in: manifest)
            if unit.release != nil {
                verdict.findings[index].line = template(source).line(of: field, in: manifest.identity)
            } else {
                let (file, line) = place(of: field, finding.rule, in: manifest.identity, from: source)
                verdict.findings[index].line = line
                if file != source { verdict.findings[index].file = names[file] }
            }
        }
        return verdict
    }

    /// Looks in the resource, then in the patches that are objects, and then in the text of all that can change a field.
    private func place(of field: RenderedField, _ rule: Rule, in object: ObjectIdentity, from source: Path) -> (
        Path, Int
    ) {
        let original: (line: Int, isExact: Bool)? = document(for: object, in: source).map(field.line(in:))
        if let original, original.isExact { return (source, original.line) }
        let patches: [Path] = unit.kustomizations.flatMap(\.patches)
        for patch in patches {
            if let found = document(for: object, in: patch).map(field.line(in:)), found.isExact {
                return (patch, found.line)
            }
        }
        let word: String? = rule == .unknownField ? field.lastKey : field.value ?? field.lastKey
        if let word, !word.isEmpty {
            for file in unit.kustomizations.map(\.file) + patches {
                if let index = lines(of: file).firstIndex(where: { Self.mentions(word, $0) }) {
                    return (file, index + 1)
                }
            }
        }
        return (source, original?.line ?? 1)
    }

    private static func mentions(_ word: String, _ line: String) -> Bool {
        let around: [Substring] = " \(line.prefix { $0 != "#" }) "
            .split(separator: word, omittingEmptySubsequences: false)
        return zip(around, around.dropFirst()).contains { before, after in
            [before.last, after.first].allSatisfy { $0.map { " \"'/:=,[]{}".contains($0) } ?? false }
        }
    }

    /// kustomize adds prefixes and suffixes to names, so the longest name that is part of the object's name counts.
    private func document(for object: ObjectIdentity, in file: Path) -> Document? {
        func likeness(_ document: Document) -> Int {
            let identity = ObjectIdentity(document.value.asMap ?? ValueMap())
            guard object.name.contains(identity.name) else { return 0 }
            return 2 * identity.name.count + (identity.namespace == object.namespace ? 1 : 0)
        }
        return documents(in: file).filter { $0.outline["kind"]?.text == object.kind }.max {
            likeness($0) < likeness($1)
        }
    }

    private func documents(in file: Path) -> [Document] {
        if let known = parsed[file] { return known }
        let documents: [Document] = ((try? ConfigurationFile(at: file))?.documents ?? []).flatMap {
            document -> [Document] in
            let items = zip(document.value.asMap?["items"]?.asList ?? [], document.outline["items"]?.elements ?? [])
            return [document] + items.map { (value: $0, outline: $1) }
        }
        parsed[file] = documents
        return documents
    }

    private func template(_ file: Path) -> TemplateLines {
        let template: TemplateLines = templates[file] ?? TemplateLines(lines(of: file))
        templates[file] = template
        return template
    }

    private func lines(of file: Path) -> [String] { (try? file.read())?.textLines ?? [] }
}
