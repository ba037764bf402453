import ArgumentParser
import Manifests
import Posix
import Wire

/// kubectl's output for the objects that a command has written.
enum ResultFormat: Equatable {
    /// What has become of each object.
    case lines
    case name
    case objects(TextFormat)
    case template(OutputTemplate)

    init(_ text: String) throws {
        let prefix: String = "jsonpath="
        if text.isEmpty || text == "name" {
            self = text.isEmpty ? .lines : .name
        } else if text.hasPrefix(prefix) {
            self = .template(try OutputTemplate(String(text.dropFirst(prefix.count))))
        } else if let format = TextFormat(rawValue: text) {
            self = .objects(format)
        } else {
            throw ValidationError("use name, json, yaml or jsonpath=TEMPLATE")
        }
    }

    var hasObjects: Bool { self != .lines && self != .name }

    /// Writes a line for each object, unless the format is one of whole objects.
    func write(lines: [(identity: ObjectIdentity, text: String)]) throws {
        guard !hasObjects else { return }
        let texts: [String] = lines.map { self == .name ? $0.identity.reference : $0.text }
        try OutputFile.write(Array(texts.map { $0.printable + "\n" }.joined().utf8), to: "-")
    }

    /// Writes whole objects, if the format is one for them. Each array is a document, and a List if it has several.
    func write(documents: [[[UInt8]]], showsManagedFields: Bool) throws {
        switch self {
        case .lines, .name: break
        case .template(let template):
            let texts: [String] = try documents.map {
                try template.rendered(Self.document($0, showsManagedFields: true))
            }
            try OutputFile.write(Array(texts.joined().utf8), to: "-")
        case .objects(let format):
            var writer = TextWriter(format: format, path: "-", indentsJSON: true)
            for objects in documents {
                try writer.append(json: Self.document(objects, showsManagedFields: showsManagedFields).json)
            }
            try writer.write()
        }
    }

    private static func document(_ objects: [[UInt8]], showsManagedFields: Bool) throws -> Value {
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
        return items.count == 1 ? items[0] : .map(list)
    }
}

extension ObjectIdentity {
    /// `deployment.apps`
    var lowercasedKind: String { qualifiedKind.lowercased() }
    /// `deployment.apps/web`
    var reference: String { "\(lowercasedKind)/\(name)" }
}
