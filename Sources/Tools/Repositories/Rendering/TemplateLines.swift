import Manifests

/// Finds fields in a Helm template by their keys and indentation, since a template is not YAML.
struct TemplateLines {
    /// A key with its value, or the dash of a list element.
    private struct Item {
        let line: Int
        /// Twice the column. A dash has one more, since it may be in the column of its list's key.
        let depth: Int
        let key: Substring
        var value: String = ""
    }

    private var documents: [[Item]] = [[]]

    init(_ lines: [String]) {
        for (index, line) in lines.enumerated() {
            if line.hasPrefix("---") { documents.append([]) }
            var rest: Substring = line.drop { $0 == " " }
            var depth: Int { 2 * (line.utf8.count - rest.utf8.count) }
            while rest.hasPrefix("- ") {
                documents[documents.count - 1].append(Item(line: index + 1, depth: depth + 1, key: "-"))
                rest = rest.dropFirst().drop { $0 == " " }
            }
            guard !rest.hasPrefix("{{"), !rest.hasPrefix("#"), let colon = rest.firstIndex(of: ":") else { continue }
            let value: String = rest[colon...].dropFirst().filter { !" \"'".contains($0) }
            let key: String = rest[..<colon].filter { !"\"'".contains($0) }
            documents[documents.count - 1].append(Item(line: index + 1, depth: depth, key: key[...], value: value))
        }
    }

    /// Returns the line of the field, or of its nearest ancestor that the template spells out.
    func line(of field: RenderedField, in object: ObjectIdentity) -> Int {
        let ofKind: [[Item]] = documents.filter {
            $0.contains { $0.depth == 0 && $0.key == "kind" && $0.value == object.kind }
        }
        let named: [Item]? = ofKind.filter { object.name.hasSuffix(Self.nameEnding($0)) }
            .max { Self.nameEnding($0).count < Self.nameEnding($1).count }
        var scope: ArraySlice<Item> = (named ?? ofKind.first ?? documents.first { !$0.isEmpty } ?? [])[...]
        var line: Int = scope.first { $0.key == "apiVersion" || $0.key == "kind" }?.line ?? 1
        for step in field.steps {
            guard let index = Self.index(of: step, value: field.value, in: scope) else { break }
            line = scope[index].line
            scope = Self.content(of: index, in: scope)
        }
        return line
    }

    /// The text of the object's name after its last directive.
    private static func nameEnding(_ document: [Item]) -> String {
        let name = document.first { $0.key == "name" }?.value ?? ""
        return String(name[name.dropLast { $0 != "}" }.endIndex...])
    }

    private static func index(of step: RenderedField.Step, value: String?, in scope: ArraySlice<Item>) -> Int? {
        let depth: Int? = scope.map(\.depth).min()
        func children(_ key: String) -> [Int] {
            scope.indices.filter { scope[$0].depth == depth && scope[$0].key == key }
        }
        switch step {
        case .key(let key):
            // Each branch of a condition may have the key.
            return children(key).first { scope[$0].value == value } ?? children(key).first
        case .element(let position, let name):
            func writtenName(_ index: Int) -> String? {
                let members: ArraySlice<Item> = content(of: index, in: scope)
                return members.first { $0.key == "name" && $0.depth == members.first?.depth }?.value
            }
            let elements: [Int] = children("-")
            let equal: [Int] = elements.filter { writtenName($0) == name }
            let possible: [Int] = equal.isEmpty ? elements.filter { writtenName($0)?.contains("{{") ?? true } : equal
            return possible.first { $0 == elements.dropFirst(position).first } ?? possible.first
        }
    }

    private static func content(of index: Int, in scope: ArraySlice<Item>) -> ArraySlice<Item> {
        scope[(index + 1)...].prefix { $0.depth > scope[index].depth }
    }
}
