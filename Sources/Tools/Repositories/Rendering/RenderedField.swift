import Manifests
import OfflineValidation
import Wire

/// The field of a rendered object that a finding is about, in a form that can be found in the object's sources.
struct RenderedField {
    enum Step {
        case key(String)
        /// Patches reorder lists, so the name counts if there is one.
        case element(Int, name: String?)
    }

    private(set) var steps: [Step] = []
    /// Nil for a map or a list.
    private(set) var value: String?
    /// Whether the field is null, empty or zero, as a template writes a value that is not set.
    private(set) var isEmpty = false

    init(_ finding: Finding, in manifest: Manifest) {
        guard var node = manifest.outline, finding.line != node.line || finding.field == "apiVersion" else { return }
        var content: Value? = manifest.content.map(Value.map)
        // Several fields can begin on one line. Of those, only the ones that the finding names are entered.
        let named: [String?] = FieldLocation(finding.path, in: node).keys
        while node.line < finding.line || steps.count < named.count {
            let key: String? = steps.count < named.count ? named[steps.count] : nil
            if let member = node.members.last(where: { $0.value.line <= finding.line && (key ?? $0.key) == $0.key }) {
                steps.append(.key(member.key))
                node = member.value
                content = content?.asMap?[member.key]
            } else if let index = node.elements.lastIndex(where: { $0.line <= finding.line }) {
                node = node.elements[index]
                steps.append(.element(index, name: node["name"]?.text))
                content = content?.asList?.dropFirst(index).first
            } else {
                break
            }
        }
        value = content?.scalarText
        isEmpty = content == .null || ["", "0"].contains(value)
    }

    var lastKey: String? { if case .key(let key)? = steps.last { key } else { nil } }

    /// Returns the line of the field or of its nearest ancestor, and whether the document has the field with its value.
    func line(in document: (value: Value, outline: Outline)) -> (line: Int, isExact: Bool) {
        var node: Outline = document.outline
        var content: Value? = document.value
        for step in steps {
            switch step {
            case .key(let key):
                guard let member = node[key] else { return (node.line, false) }
                node = member
                content = content?.asMap?[key]
            case .element(let position, let name):
                let matches: [Int] = node.elements.indices.filter { node.elements[$0]["name"]?.text == name }
                guard let index = matches.contains(position) ? position : matches.first else {
                    return (node.line, false)
                }
                node = node.elements[index]
                content = content?.asList?.dropFirst(index).first
            }
        }
        return (node.line, content?.scalarText == value)
    }
}
