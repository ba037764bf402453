import ArgumentParser
import Manifests
import Posix
import Wire

/// kubectl's output for the objects that a command has written.
enum ResultFormat: String, CaseIterable, ExpressibleByArgument {
    /// What has become of each object.
    case lines = ""
    case name, json, yaml

    static let allValueStrings: [String] = ["name", "json", "yaml"]

    var textFormat: TextFormat? { TextFormat(rawValue: rawValue) }

    /// Writes a line for each object, unless the format is one of whole objects.
    func write(lines: [(identity: ObjectIdentity, text: String)]) throws {
        guard textFormat == nil else { return }
        let texts: [String] = lines.map { self == .name ? $0.identity.reference : $0.text }
        try OutputFile.write(Array(texts.map { $0.printable + "\n" }.joined().utf8), to: "-")
    }

    /// Writes whole objects, if the format is one for them. Each array is a document, and a List if it has several.
    func write(documents: [[[UInt8]]], showsManagedFields: Bool) throws {
        guard let textFormat else { return }
        var writer = TextWriter(format: textFormat, path: "-", indentsJSON: true)
        for objects in documents {
            let items: [Value] = try objects.map { json in
                var object: ValueMap = try Value(json: json).asMap ?? ValueMap()
                if !showsManagedFields { object[at: "metadata", "managedFields"] = nil }
                return .map(object)
            }
            var list = ValueMap()
            list["apiVersion"] = .string("v1")
            list["kind"] = .string("List")
            list["metadata"] = .map(ValueMap())
            list["items"] = .list(items)
            try writer.append(json: (items.count == 1 ? items[0] : .map(list)).json)
        }
        try writer.write()
    }
}

extension ObjectIdentity {
    /// `deployment.apps`
    var lowercasedKind: String { qualifiedKind.lowercased() }
    /// `deployment.apps/web`
    var reference: String { "\(lowercasedKind)/\(name)" }
}
