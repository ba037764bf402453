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

    package let origin: Manifest.Origin
    package let cause: Cause
    package let message: String
    package var suggestion: String?
}

/// Reads the objects of one file: YAML or JSON with any number of documents, or the output of `encode`.
package struct ManifestReader {
    package typealias Entry = Result<Manifest, ManifestProblem>

    private let file: String
    private let expandsTypedLists: Bool
    private let prepare: (inout Manifest) -> Void
    private var entries: [Entry] = []

    /// Returns the objects and the problems in the order of the file. A List is replaced by its items.
    ///
    /// - Parameters:
    ///   - expandsTypedLists: Whether lists of built-in kinds, such as a PodList, are replaced too.
    ///   - prepare: Changes each object as soon as it is read.
    package static func read(
        _ bytes: [UInt8], file: String, expandsTypedLists: Bool = true,
        prepare: @escaping (inout Manifest) -> Void = { _ in }
    ) -> [Entry] {
        var reader = ManifestReader(file: file, expandsTypedLists: expandsTypedLists, prepare: prepare)
        if Frames.isBinary(bytes) { reader.readBinary(bytes) } else { reader.readText(Documents.utf8(bytes)) }
        return reader.entries
    }

    private mutating func keep(_ manifest: Manifest) {
        var manifest = manifest
        prepare(&manifest)
        entries.append(.success(manifest))
    }

    private mutating func fail(
        _ origin: Manifest.Origin, _ cause: ManifestProblem.Cause, _ message: String, suggestion: String? = nil
    ) {
        entries.append(
            .failure(ManifestProblem(origin: origin, cause: cause, message: message, suggestion: suggestion)))
    }

    // MARK: Binary files

    private mutating func readBinary(_ bytes: [UInt8]) {
        var origin = Manifest.Origin(file: file)
        let places: [Range<Int>]
        do { places = try Frames.split(bytes) } catch { return fail(origin, .syntax(nil), "\(error)") }
        for (index, place) in places.enumerated() {
            origin.number = index + 1
            do { keep(try Self.manifest(enveloped: Array(bytes[place]), origin)) } catch {
                fail(origin, .syntax(nil), (error as? DecodeError)?.explanation ?? "\(error)")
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
        // A newer server may have a kind that this program lacks.
        if Schema.kind(envelope.apiVersion, envelope.kind) != nil {
            let decoded = ObjectIdentity(try ObjectCodec.decode(bytes, .protobuf).object)
            identity.namespace = decoded.namespace
            identity.name = decoded.name
        }
        return Manifest(origin: origin, identity: identity, bytes: bytes)
    }

    // MARK: Text

    private mutating func readText(_ bytes: [UInt8]) {
        let lineFeed = UInt8(ascii: "\n")
        let endsLinesWithReturn = !bytes.contains(lineFeed)
        let text = endsLinesWithReturn ? bytes.map { $0 == UInt8(ascii: "\r") ? lineFeed : $0 } : bytes
        let comments = SourceComments(text)
        var origin = Manifest.Origin(file: file)
        origin.number = 0
        Documents.forEachOutlined(in: text) { result in
            origin.number += 1
            switch result {
            case .success(var document):
                origin.line = document.outline.line
                origin.template = comments.template(at: document.outline.line)
                add(document.outline, of: &document, origin, list: nil)
            case .failure(let failure):
                origin.line = failure.line
                origin.template = comments.template(at: failure.line)
                fail(origin, .syntax(failure), failure.problem, suggestion: comments.advice(about: failure))
            }
        }
    }

    /// - Parameter list: The list that has the object as an item.
    private mutating func add(
        _ outline: Outline, of document: inout Documents.Outlined, _ origin: Manifest.Origin, list: ObjectIdentity?
    ) {
        var identity = ObjectIdentity(
            apiVersion: outline["apiVersion"]?.text ?? "", kind: outline["kind"]?.text ?? "",
            namespace: outline["metadata"]?["namespace"]?.text ?? "", name: outline["metadata"]?["name"]?.text ?? "")
        var isTypedByList = false
        // The API server omits the kind of the items in a list of built-in objects.
        if let list, list.kind != "List", identity.apiVersion.isEmpty, identity.kind.isEmpty, !outline.members.isEmpty {
            identity.apiVersion = list.apiVersion
            identity.kind = String(list.kind.dropLast("List".count))
            isTypedByList = true
        }
        guard isObject(identity, outline, origin) else { return }
        if isExpanded(identity, outline) { return addItems(of: outline, identity, &document, origin) }
        var manifest = Manifest(origin: origin, identity: identity, bytes: [], outline: outline)
        do throws(Documents.Failure) { manifest.bytes = try document.json(of: outline) } catch {
            return fail(origin, .syntax(error), error.problem)
        }
        if isTypedByList, var object = manifest.content {
            object["apiVersion"] = .string(identity.apiVersion)
            object["kind"] = .string(identity.kind)
            manifest.bytes = Value.map(object).json
        }
        manifest.duplicates = outline.duplicates
        manifest.isEncrypted = outline["sops"]?["mac"] != nil && !identity.isCustom
        keep(manifest)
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
        let isMeantAsObject = !identity.kind.isEmpty || !identity.apiVersion.isEmpty && outline["metadata"] != nil
        fail(
            origin, isMeantAsObject ? .incomplete : .foreign, "holds no object, which has apiVersion and kind",
            suggestion: misspelled.map { "did you mean \"\(missing)\" instead of \"\($0)\"?" }
                ?? (isMeantAsObject ? "set \(missing)" : nil))
        return false
    }

    private func isExpanded(_ identity: ObjectIdentity, _ outline: Outline) -> Bool {
        guard identity.kind.hasSuffix("List"), let items = outline["items"] else { return false }
        if case .map = items.content { return false }
        return items.text == nil
            && (expandsTypedLists || identity.kind == "List" || Schema.kind(identity.apiVersion, identity.kind) == nil)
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
        for (index, item) in (outline["items"]?.elements ?? []).enumerated() {
            origin.line = item.line
            origin.item = index + 1
            add(item, of: &document, origin, list: list)
        }
    }
}

/// What the text of a file says about where it comes from.
private struct SourceComments {
    private let text: [UInt8]
    /// The comments that Helm writes before each document, in the order of their lines.
    private var sources: [(line: Int, template: String)] = []

    private static let prefix = Array("# Source: ".utf8)

    init(_ text: [UInt8]) {
        self.text = text
        // Helm's output begins with a separator.
        guard text.starts(with: "---".utf8) else { return }
        for (index, line) in text.split(separator: 0x0a, omittingEmptySubsequences: false).enumerated()
        where line.starts(with: Self.prefix) {
            let name = line.dropFirst(Self.prefix.count).prefix { $0 != UInt8(ascii: "\r") }
            sources.append((index + 1, String(decoding: name, as: UTF8.self)))
        }
    }

    func template(at line: Int) -> String? {
        var range = sources.indices
        while !range.isEmpty {
            let middle = range.lowerBound + range.count / 2
            range = sources[middle].line < line ? middle + 1..<range.upperBound : range.lowerBound..<middle
        }
        return range.lowerBound == 0 ? nil : sources[range.lowerBound - 1].template
    }

    /// Returns the likely remedy for a syntax error.
    func advice(about failure: Documents.Failure) -> String? {
        if failure.problem.contains("UTF-8") { return "save the file as UTF-8" }
        if failure.problem.contains("control characters") { return "remove them, and save the file as UTF-8" }
        var number = 1
        let line = text.drop { byte in
            defer { if byte == 0x0a { number += 1 } }
            return number < failure.line
        }.prefix { $0 != 0x0a }
        if line.firstRange(of: "{{".utf8) != nil { return "if this is a template, render it first: helm template" }
        return line.prefix { $0 <= 0x20 }.contains(UInt8(ascii: "\t")) ? "indent with spaces, not with tabs" : nil
    }
}
