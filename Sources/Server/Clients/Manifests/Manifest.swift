import APIClient
import Kubernetes
import Wire

/// An object from a file.
package struct Manifest: Sendable {
    /// Where an object is in its file.
    package struct Origin: Sendable {
        package var file: String
        /// The line on which the object begins; nil in a binary file.
        package var line: Int?
        /// The number of the document, or of the object in a binary file, from 1.
        package var number = 1
        /// The number of the item in a List, from 1.
        package var item: Int?
        /// The template that Helm has rendered the object from.
        package var template: String?

        package init(file: String, line: Int? = nil) {
            self.file = file
            self.line = line
        }

        /// `web.yaml:14`
        package var fileAndLine: String { line.map { "\(file):\($0)" } ?? file }
    }

    /// The key of a map that is written twice.
    package typealias Duplicate = (path: String, line: Int)

    package var origin: Origin
    package var identity: ObjectIdentity
    /// JSON, or Kubernetes' protobuf with its envelope.
    package var bytes: [UInt8]
    /// Nil in a binary file.
    package var outline: Outline?
    package var duplicates: [Duplicate] = []
    /// Why kubectl rejects its YAML.
    package var kubectlProblem: Documents.Failure?
    /// Whether SOPS has encrypted an object of a built-in kind. An operator may expect its custom objects that way.
    package var isEncrypted: Bool = false
    /// False for protobuf that does not record which fields its source has set.
    package var hasWrittenFields: Bool = true
    /// As ``DecodedObject/replacedField``.
    package var replacedField: String?

    package var isProtobuf: Bool { bytes.starts(with: Frames.magic) }

    /// Returns the object as JSON.
    ///
    /// - Throws: Also for a string that is not UTF-8, whose bytes would be lost.
    package func json() throws(DecodeError) -> [UInt8] {
        guard let replacedField else { return try shownJSON() }
        throw .malformed(
            "\(replacedField) has text that is not UTF-8: decode the object, and correct that field",
            apiVersion: identity.apiVersion, kind: identity.kind)
    }

    /// Returns the object as Kubernetes shows it in JSON, with U+FFFD for each byte that is not UTF-8.
    package func shownJSON() throws(DecodeError) -> [UInt8] {
        try isProtobuf ? WrittenFields.json(of: bytes) : bytes
    }

    /// Turns protobuf into the JSON of its source if `encode` has dropped unknown fields, so that they can be reported.
    package mutating func restoreDroppedFields() throws(DecodeError) {
        if isProtobuf, let source = try WrittenFields.sourceWithUnknownFields(of: bytes) { bytes = source }
    }

    /// The object as a tree without a schema; nil if it is too large or cannot be decoded, which the server reports.
    package var content: ValueMap? {
        do { return try Value(json: json()).asMap } catch { return nil }
    }

    /// Returns the manifest without these fields of its metadata.
    package func removingMetadata(_ names: String...) -> Manifest {
        if let outline, names.allSatisfy({ outline["metadata"]?[$0] == nil }) { return self }
        guard var object = content, names.contains(where: { object[at: "metadata", $0] != nil }) else { return self }
        for name in names { object[at: "metadata", name] = nil }
        var manifest = self
        manifest.bytes = Value.map(object).json
        return manifest
    }
}

extension Manifest {
    /// An object that no file has.
    package init(_ identity: ObjectIdentity, json: [UInt8], source: String) {
        self.init(origin: Origin(file: source), identity: identity, bytes: json)
    }
}

/// The kind and the name of an object, as they are written. Absent fields are empty.
package struct ObjectIdentity: Hashable, Sendable {
    package var apiVersion: String
    package var kind: String
    package var namespace: String
    package var name: String

    package init(apiVersion: String, kind: String, namespace: String = "", name: String = "") {
        self.apiVersion = apiVersion
        self.kind = kind
        self.namespace = namespace
        self.name = name
    }

    package init(_ object: ValueMap) {
        self.init(
            apiVersion: object.text("apiVersion"), kind: object.text("kind"),
            namespace: object.text("metadata", "namespace"), name: object.text("metadata", "name"))
    }

    package init(_ object: Message) {
        self.init(apiVersion: object.type.apiVersion, kind: object.type.kind)
        guard object.type.hasObjectMeta else { return }
        namespace = object.objectMeta.namespace
        name = object.objectMeta.name
    }

    /// Empty for the core group.
    package var group: String {
        apiVersion.utf8.contains(UInt8(ascii: "/")) ? String(apiVersion.prefix { $0 != "/" }) : ""
    }

    /// The kind with its group, as kubectl writes it: `Pod`, `Deployment.apps`.
    package var qualifiedKind: String {
        let group = group
        return group.isEmpty ? kind : "\(kind).\(group)"
    }

    /// Whether only a CustomResourceDefinition or an extension API server can provide the kind.
    package var isCustom: Bool { group.contains(".") && !Self.builtInGroups.contains(group) }

    private static let builtInGroups = Set(Schema.resourceTypes.map(\.group))
}
