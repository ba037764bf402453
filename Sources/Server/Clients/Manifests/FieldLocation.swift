import Wire

/// The part of a file that a field path in one of Kubernetes' messages refers to.
package struct FieldLocation {
    /// The field, or its nearest ancestor that is written.
    package private(set) var node: Outline
    /// The keys that lead to ``node``; nil for an element of a list.
    package private(set) var keys: [String?] = []
    /// The part of the path that is not in the file.
    package private(set) var rest: Substring

    /// - Parameter path: `spec.containers[0].resources.limits[cpu]`. Keys may contain dots.
    package init(_ path: String, in root: Outline) {
        node = root
        rest = path[...]
        while !rest.isEmpty, descend() { if rest.first == "." { rest.removeFirst() } }
    }

    private mutating func descend() -> Bool {
        if rest.first == "[" { return descendIntoBrackets() }
        let matches = node.members.filter { isNext($0.key) }
        // The last of the longest keys.
        if let member = matches.reversed().max(by: { $0.key.utf8.count < $1.key.utf8.count }) {
            enter(member.value, key: member.key)
            rest = Substring(rest.utf8.dropFirst(member.key.utf8.count))
            return true
        }
        return descendByInternalName()
    }

    private func isNext(_ key: String) -> Bool {
        guard !key.isEmpty, rest.utf8.starts(with: key.utf8) else { return false }
        let next = rest.utf8.dropFirst(key.utf8.count).first
        return next == nil || next == UInt8(ascii: ".") || next == UInt8(ascii: "[")
    }

    private mutating func descendIntoBrackets() -> Bool {
        guard let end = rest.firstIndex(of: "]") else { return false }
        let inner = String(rest[..<end].dropFirst())
        if let index = Int(inner), node.elements.indices.contains(index) {
            enter(node.elements[index], key: nil)
        } else if let member = node[inner] {
            enter(member, key: inner)
        } else {
            return false
        }
        rest = rest[end...].dropFirst()
        return true
    }

    /// Some paths follow Kubernetes' internal types, which differ from the files.
    private mutating func descendByInternalName() -> Bool {
        let name = String(rest.prefix { $0 != "." && $0 != "[" })
        if name == "labels" || name == "annotations", let metadata = node["metadata"], metadata[name] != nil {
            enter(metadata, key: "metadata")
            return true
        }
        // A definition has these fields at the top if all its versions agree on them.
        let shared = ["validation", "subresources", "additionalPrinterColumns", "selectableFields"]
        guard shared.contains(name), let versions = node["versions"], let first = versions.elements.first
        else { return false }
        enter(versions, key: "versions")
        enter(first, key: nil)
        if name == "validation" { rest = "schema" + rest.dropFirst(name.count) }
        return true
    }

    private mutating func enter(_ part: Outline, key: String?) {
        node = part
        keys.append(key)
    }

    /// Returns the line that a message about the field is about. For a list or a map, that is the line of the entry
    /// that the message quotes.
    package func line(for message: String) -> Int {
        guard let value = Self.quotedValue(in: message) else { return node.line }
        var found: [Outline] = []
        let name: Substring? = rest.isEmpty ? nil : rest.split(separator: ".").last
        Self.search(node, key: nil) { key, part in
            // A value that is not in the file is a default, which another field may have as well.
            if let name, key?[...] != name { return }
            if part.text == value || name == nil && key == value { found.append(part) }
        }
        // The message has the canonical form of a quantity, and names its resource.
        if rest.isEmpty, keys.last == "requests" || keys.last == "limits",
            let named = node.members.first(where: { message.contains(" \($0.key) ") })
        {
            return named.value.line
        }
        return (message.hasPrefix("Duplicate") ? found.last : found.first)?.line ?? node.line
    }

    /// Returns the value in `Invalid value: "x": ...`; nil if it is empty, has escapes, or is not a string.
    private static func quotedValue(in message: String) -> String? {
        guard let colon = message.firstIndex(of: ":"), message[colon...].hasPrefix(": \"") else { return nil }
        let value = message[colon...].dropFirst(3).prefix { $0 != "\"" }
        return value.isEmpty || value.contains("\\") ? nil : String(value)
    }

    private static func search(_ node: Outline, key: String?, _ visit: (String?, Outline) -> Void) {
        visit(key, node)
        for member in node.members { search(member.value, key: member.key, visit) }
        for element in node.elements { search(element, key: nil, visit) }
    }
}
