import Wire

/// The part of a file that a field path in one of Kubernetes' messages refers to.
package struct FieldLocation {
    /// The field, or its nearest ancestor that is written.
    package private(set) var node: Outline
    /// The keys that lead to ``node``; nil for an element of a list.
    package private(set) var keys: [String?] = []
    /// The part of the path that is not in the file.
    package private(set) var rest: Substring
    /// The path of ``node``.
    private var written: String = ""

    /// - Parameter path: `spec.containers[0].resources.limits[cpu]`. Keys may contain dots.
    package init(_ path: String, in root: Outline) {
        node = root
        rest = path[...]
        if rest.first == ".", root[path] == nil { rest.removeFirst() }
        while !rest.isEmpty, descend() { if rest.first == "." { rest.removeFirst() } }
    }

    /// The path as it is written in the file, and then the part that is not.
    package var path: String { written + (written.isEmpty || rest.isEmpty || rest.first == "[" ? "" : ".") + rest }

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
            enter(node.elements[index], index: index)
        } else if let member = node[inner] {
            enter(member, key: inner)
        } else if let index = node.elements.firstIndex(where: { Self.has($0, mergeKey: inner) }) {
            enter(node.elements[index], index: index)
        } else {
            return false
        }
        rest = rest[end...].dropFirst()
        return true
    }

    /// - Parameter mergeKey: As server-side apply writes it: `containerPort=80,protocol="TCP"`, with its defaults.
    private static func has(_ element: Outline, mergeKey: String) -> Bool {
        let matches = mergeKey.split(separator: ",").compactMap { part -> Bool? in
            let name = part.prefix { $0 != "=" }
            return element[String(name)]?.text.map { ["\(name)=\($0)", "\(name)=\"\($0)\""].contains(String(part)) }
        }
        return !matches.isEmpty && !matches.contains(false)
    }

    /// Fields that get their default from another one, whose name is in lower case here.
    private static let aliases: [String: String] = ["clusterIPs": "clusterip", "serviceAccountName": "serviceaccount"]

    /// Some paths follow Kubernetes' internal types, which differ from the files.
    private mutating func descendByInternalName() -> Bool {
        let name = String(rest.prefix { $0 != "." && $0 != "[" })
        if name == "labels" || name == "annotations", let metadata = node["metadata"], metadata[name] != nil {
            enter(metadata, key: "metadata")
            return true
        }
        let alias = Self.aliases[name] ?? name.lowercased()
        if !name.isEmpty, let member = node.members.last(where: { $0.key.lowercased() == alias }) {
            enter(member.value, key: member.key)
            rest = member.value.text == nil ? rest.dropFirst(name.count) : ""
            return true
        }
        if keys.isEmpty, let spec = node["spec"], spec[name] != nil {
            enter(spec, key: "spec")
            return true
        }
        // A definition has these fields at the top if all its versions agree on them.
        let shared = ["validation", "subresources", "additionalPrinterColumns", "selectableFields"]
        guard shared.contains(name), let versions = node["versions"], let first = versions.elements.first
        else { return false }
        enter(versions, key: "versions")
        enter(first, index: 0)
        if name == "validation" { rest = "schema" + rest.dropFirst(name.count) }
        return true
    }

    private mutating func enter(_ part: Outline, key: String) {
        node = part
        keys.append(key)
        written += written.isEmpty ? key : ".\(key)"
    }

    private mutating func enter(_ part: Outline, index: Int) {
        node = part
        keys.append(nil)
        written += "[\(index)]"
    }

    /// Returns the entry of a list or a map that has a value, or a key of that name; this location if there is none.
    ///
    /// - Parameter isRepeated: Whether the last such entry is meant.
    package func narrowed(to value: String?, isRepeated: Bool = false) -> FieldLocation {
        guard let value, !value.isEmpty else { return self }
        var start = self
        start.rest = ""
        // A value that is not in the file is a default, which another field may have as well.
        return start.find(value, named: rest.split(separator: ".").last.map(String.init), backwards: isRepeated) ?? self
    }

    private func find(_ value: String, named name: String?, backwards: Bool) -> FieldLocation? {
        if node.text == value, name == nil || keys.last.flatMap(\.self) == name { return self }
        let members = node.members
        let count = members.count + node.elements.count
        for step in 0..<count {
            let index = backwards ? count - 1 - step : step
            var part = self
            if members.isEmpty {
                part.enter(node.elements[index], index: index)
            } else {
                part.enter(members[index].value, key: members[index].key)
                if name == nil, members[index].key == value { return part }
            }
            if let found = part.find(value, named: name, backwards: backwards) { return found }
        }
        return nil
    }

    /// Returns the line for a cause from a remote server, which has its value only as text: `Invalid value: "x": ...`.
    package func line(for message: String) -> Int {
        guard let colon = message.firstIndex(of: ":"), message[colon...].hasPrefix(": \"") else { return node.line }
        let value = String(message[colon...].dropFirst(3).prefix { $0 != "\"" })
        return narrowed(to: value, isRepeated: message.hasPrefix("Duplicate")).node.line
    }
}
