import APIClient
import Wire

/// A part of a file that is not a Kubernetes object.
package struct ManifestProblem: Error, Sendable {
    package enum Cause: Sendable {
        /// Invalid YAML, JSON or protobuf.
        case syntax(Documents.Failure?)
        /// An object without its apiVersion or kind.
        case incomplete
        /// The input of another tool, such as a chart's values or a kustomization.
        case foreign
    }

    package var origin: Manifest.Origin
    package let cause: Cause
    package let message: String
    package var suggestion: String?
    /// Whether the file is another program's output, whose other objects are sound.
    package var sparesOthers: Bool = false
}

/// Reads the objects of one file: YAML or JSON with any number of documents, or the output of `encode`.
package struct ManifestReader {
    package typealias Entry = Result<Manifest, ManifestProblem>

    package enum Purpose: Sendable {
        /// Objects to check or to write. All lists are replaced by their items.
        case manifests
        /// A list of a built-in kind, such as a PodList, stays one object.
        case conversion
        /// The objects of a whole cluster. They may lack their outline, the names in their identity, and the kind in
        /// their bytes.
        case dump
    }

    /// A file that begins with so many other documents is data, such as JSON Lines.
    private static let leadingForeignMax: Int = 1000

    let file: String
    let purpose: Purpose
    /// What was read since the caller last got entries.
    var entries: [Entry] = []

    /// Returns the objects and the problems in the order of the file. A List is replaced by its items.
    package static func read(_ bytes: [UInt8], file: String, for purpose: Purpose = .manifests) -> [Entry] {
        var input = InputFile(file)
        input.name = file
        var entries: [Entry] = []
        read(bytes, of: input, for: purpose) { entries.append($0) }
        return entries
    }

    /// Calls `body` with each entry as soon as it is read.
    ///
    /// - Returns: False if the file is skipped, because it is not named and nothing in it is meant as an object.
    @discardableResult
    package static func read(
        _ bytes: [UInt8], of file: InputFile, for purpose: Purpose, _ body: (Entry) throws -> Void
    ) rethrows -> Bool {
        guard !Frames.isBinary(bytes) else {
            var reader = ManifestReader(file: file.name, purpose: purpose)
            reader.readBinary(bytes)
            try reader.entries.forEach(body)
            return true
        }
        var text = TextReader(bytes, ManifestReader(file: file.name, purpose: purpose))
        guard file.isNamed || text.mayHaveObjects else { return false }
        // Foreign documents are problems only if the file has an object too.
        var held: [Entry]? = file.isNamed ? nil : []
        while let entries = text.next() {
            for entry in entries {
                if held != nil, case .failure(let problem) = entry, case .foreign = problem.cause {
                    held?.append(entry)
                    if held?.count == leadingForeignMax { return false }
                    continue
                }
                for earlier in held.take() ?? [] { try body(earlier) }
                try body(entry)
            }
        }
        return held == nil
    }

    /// Whether a file that begins with these bytes is worth reading.
    static func mayHaveObjects(head: [UInt8]) -> Bool {
        if Frames.isBinary(head) {
            // In a watch, the envelope follows the event's type and two lengths.
            return head.first != 0 || head.has("k8s\u{0}", in: head.indices.prefix(32))
        }
        let text = Documents.utf8(head)
        let words = TopKeys(anywhereIn: text.indices, of: text)
        return words.suggestsObject || words.contains(.metadata) && text.has("uid", in: text.indices)
    }

    mutating func fail(
        _ origin: Manifest.Origin, _ cause: ManifestProblem.Cause, _ message: String, suggestion: String? = nil
    ) {
        entries.append(
            .failure(ManifestProblem(origin: origin, cause: cause, message: message, suggestion: suggestion)))
    }

    // MARK: Binary files

    private mutating func readBinary(_ bytes: [UInt8]) {
        var origin = Manifest.Origin(file: file)
        let parts: [Frames.Part]
        do { parts = try Frames.split(bytes) } catch { return fail(origin, .syntax(nil), "\(error)") }
        for (index, part) in parts.enumerated() where !part.isBookmark {
            origin.number = index + 1
            let object = Array(bytes[part.range])
            switch part.content {
            case .envelope: add(enveloped: object, origin)
            case .json: add(json: object, origin, hasWrittenFields: true)
            case .encrypted(let encryption): skip(origin, "\(part.label ?? "the value") is \(encryption)")
            case .cutOff: skip(origin, Frames.cutOff)
            }
        }
    }

    private mutating func skip(_ origin: Manifest.Origin, _ message: String) {
        entries.append(
            .failure(ManifestProblem(origin: origin, cause: .syntax(nil), message: message, sparesOthers: true)))
    }

    private mutating func add(enveloped bytes: [UInt8], _ origin: Manifest.Origin) {
        func addItems(of list: EncodedList) {
            var origin: Manifest.Origin = origin
            for (index, item) in list.items.enumerated() {
                origin.item = index + 1
                add(enveloped: list.enveloped(item, of: bytes), origin)
            }
        }
        do {
            if bytes.count > InputLimits.objectBytesMax, let list = try EncodedList(bytes) { return addItems(of: list) }
            let manifest: Manifest = try Self.manifest(enveloped: bytes, origin)
            if manifest.replacedField != nil, let list = try EncodedList(bytes) { return addItems(of: list) }
            guard manifest.isProtobuf, isExpanded(manifest.identity) else { return entries.append(.success(manifest)) }
            add(json: try manifest.json(), origin, hasWrittenFields: manifest.hasWrittenFields)
        } catch { fail(origin, .syntax(nil), (error as? DecodeError)?.explanation ?? "\(error)") }
    }

    private mutating func add(json: [UInt8], _ origin: Manifest.Origin, hasWrittenFields: Bool) {
        var text = TextReader(json, ManifestReader(file: file, purpose: purpose))
        while let read = text.next() {
            for entry in read {
                switch entry {
                case .success(var item):
                    item.origin = origin
                    item.outline = nil
                    item.hasWrittenFields = hasWrittenFields
                    entries.append(.success(item))
                case .failure(let problem): fail(origin, .syntax(nil), problem.message)
                }
            }
        }
    }

    private static func manifest(enveloped bytes: [UInt8], _ origin: Manifest.Origin) throws -> Manifest {
        let envelope = try Envelope(bytes)
        var identity = ObjectIdentity(apiVersion: envelope.apiVersion, kind: envelope.kind)
        if let json = Frames.json(in: bytes, envelope) {
            if case .map(let object) = try Value(json: json) { identity = ObjectIdentity(object) }
            return Manifest(origin: origin, identity: identity, bytes: json)
        }
        var manifest = Manifest(origin: origin, identity: identity, bytes: bytes)
        // A newer server may have a kind that this program lacks.
        if Schema.kind(envelope.apiVersion, envelope.kind) != nil {
            let decoded: DecodedObject = try ObjectCodec.decode(bytes, .protobuf)
            let names = ObjectIdentity(decoded.object)
            manifest.identity.namespace = names.namespace
            manifest.identity.name = names.name
            manifest.replacedField = decoded.replacedField
        }
        manifest.hasWrittenFields = try WrittenFields.recorded(in: bytes) != nil
        return manifest
    }

    // MARK: Text

    private static let builtInKinds: Set<String> = Set(Schema.resourceTypes.map(\.kind) + ["List"])
    static let noObject: String = "holds no object, which has apiVersion and kind"

    /// - Parameter list: The list that has the object as an item.
    mutating func add(
        _ outline: Outline, of document: inout Documents.Outlined, _ origin: Manifest.Origin, list: ObjectIdentity?
    ) {
        if list == nil, outline.elements.first?["metadata"] != nil {
            return addItems(outline.elements, of: .anyList, &document, origin)
        }
        if list == nil, outline.members.count == 2, let object = outline["object"],
            let event = outline["type"]?.text.flatMap(WatchFrames.EventType.init)
        {
            if event != .bookmark { add(object, of: &document, origin, list: nil) }
            return
        }
        var identity = ObjectIdentity(
            apiVersion: outline["apiVersion"]?.text ?? "", kind: outline["kind"]?.text ?? "",
            namespace: outline["metadata"]?["namespace"]?.text ?? "", name: outline["metadata"]?["name"]?.text ?? "")
        let isUntyped: Bool = identity.apiVersion.isEmpty && identity.kind.isEmpty
        // The API server omits the kind of the items in a list of built-in objects.
        if let list, list.kind != "List", isUntyped, !outline.members.isEmpty {
            identity.apiVersion = list.apiVersion
            identity.kind = String(list.kind.dropLast("List".count))
        } else if isUntyped, let metadata = outline["metadata"] {
            identity.inferType(metadata: metadata, file: file)
        }
        guard isObject(identity, outline, origin) else { return }
        if isExpanded(identity, outline) { return addItems(of: outline, identity, &document, origin) }
        var manifest = Manifest(origin: origin, identity: identity, bytes: [], outline: outline)
        do throws(Documents.Failure) { manifest.bytes = try document.json(of: outline) } catch {
            return fail(origin, .syntax(error), error.problem)
        }
        // kubectl decodes and encodes each object, so that 8080.0 reaches the server as 8080.
        if isUntyped || document.isJSON && manifest.bytes.hasFloatingPointNumber, var object = manifest.content {
            object["apiVersion"] = .string(identity.apiVersion)
            object["kind"] = .string(identity.kind)
            manifest.bytes = Value.map(object).json
        }
        manifest.duplicates = outline.duplicates
        manifest.kubectlProblem = document.kubectlProblem.take()
        manifest.isEncrypted = !identity.isCustom && Self.isEncrypted(outline)
        entries.append(.success(manifest))
    }

    /// The key `sops` is absent from the items of an encrypted List, and where a tool has dropped unknown fields.
    private static func isEncrypted(_ outline: Outline) -> Bool {
        outline["sops"]?["mac"] != nil
            || ["data", "stringData"].contains { key in
                outline[key]?.members.contains { $0.value.text?.hasPrefix("ENC[AES256_GCM,data:") == true } == true
            }
    }

    /// Adds a problem if a document is not an object.
    private mutating func isObject(_ identity: ObjectIdentity, _ outline: Outline, _ origin: Manifest.Origin) -> Bool {
        let isNamedKustomization = ["kustomization.yaml", "kustomization.yml"].contains {
            file == $0 || file.hasSuffix("/\($0)")
        }
        if identity.group == "kustomize.config.k8s.io" || isNamedKustomization && identity.apiVersion.isEmpty {
            let directory = file.lastIndex(of: "/").map { file[..<$0] } ?? "."
            fail(
                origin, .foreign, "is a kustomization, not an object",
                suggestion: "pipe the output of `kubectl kustomize \(directory)` into this command")
            return false
        }
        guard identity.apiVersion.isEmpty || identity.kind.isEmpty else { return true }
        let missing = identity.apiVersion.isEmpty ? "apiVersion" : "kind"
        let keys: [String] = outline.members.map(\.key)
        let misspelled: String? = keys.contains(missing) ? nil : Spelling.closest(to: missing, in: keys)
        var origin = origin
        if let field = outline[misspelled ?? missing] { origin.line = field.line }
        // Other tools use one of the keys too: Drone has `kind: pipeline`, and a Chart.yaml `apiVersion: v2`.
        let hasMetadata: Bool = outline["metadata"] != nil
        let isMeantAsObject: Bool =
            identity.kind.isEmpty
            ? misspelled != nil && (hasMetadata || !identity.apiVersion.isEmpty)
                || !identity.apiVersion.isEmpty && hasMetadata
            : misspelled != nil || outline["metadata"]?["name"] != nil || Self.builtInKinds.contains(identity.kind)
        fail(
            origin, isMeantAsObject ? .incomplete : .foreign, Self.noObject,
            suggestion: misspelled.map { "did you mean \"\(missing)\" instead of \"\($0)\"?" }
                ?? (isMeantAsObject ? "set \(missing)" : nil))
        return false
    }

    private func isExpanded(_ identity: ObjectIdentity, _ outline: Outline) -> Bool {
        guard isExpanded(identity), let items = outline["items"] else { return false }
        if case .map = items.content { return false }
        return items.text == nil
    }

    /// Whether a document of this kind is replaced by its items.
    func isExpanded(_ type: ObjectIdentity) -> Bool {
        type.kind.hasSuffix("List")
            && (purpose != .conversion || type.kind == "List" || Schema.kind(type.apiVersion, type.kind) == nil)
    }

    private mutating func addItems(
        of outline: Outline, _ list: ObjectIdentity, _ document: inout Documents.Outlined, _ origin: Manifest.Origin
    ) {
        var origin = origin
        for (key, documents) in [("items", "lists"), ("kind", "objects")] {
            guard let second = outline.members.filter({ $0.key == key }).dropFirst().first else { continue }
            origin.line = second.value.line
            return fail(
                origin, .syntax(nil), "duplicate field \"\(key)\"", suggestion: "separate the \(documents) with ---")
        }
        addItems(outline["items"]?.elements ?? [], of: list, &document, origin)
    }

    mutating func addItems(
        _ items: [Outline], from first: Int = 0, of list: ObjectIdentity, _ document: inout Documents.Outlined,
        _ origin: Manifest.Origin
    ) {
        var origin = origin
        for (index, item) in items.enumerated().dropFirst(first) {
            origin.line = item.line
            origin.item = index + 1
            add(item, of: &document, origin, list: list)
        }
    }
}

extension ObjectIdentity {
    /// A list whose items have their own kinds.
    static let anyList = ObjectIdentity(apiVersion: "v1", kind: "List")
}

extension [UInt8] {
    /// Whether JSON has a number with a fraction or an exponent.
    fileprivate var hasFloatingPointNumber: Bool {
        var scanner = JSONParts.Scanner()
        var previous: UInt8 = 0
        return contains { byte in
            defer { previous = byte }
            let isMark = byte == UInt8(ascii: ".") || byte == UInt8(ascii: "e") || byte == UInt8(ascii: "E")
            return scanner.take(byte) && isMark && Syntax.isDigit(previous)
        }
    }
}
