import FoundationEssentials
import Wire

/// An object from a file, in one of the forms that the bulk service reads.
struct FileObject: Sendable {
    /// The file, and where the object is in it.
    let place: String
    let bytes: [UInt8]
    let apiVersion: String
    let kind: String

    /// Objects of a higher stage need those of lower ones: namespaces, definitions, everything else.
    var stage: Int {
        switch kind {
        case "Namespace" where apiVersion == "v1": 0
        case "CustomResourceDefinition": 1
        default: 2
        }
    }
}

/// Reads the objects of files and folders.
enum ObjectFiles {
    private static let extensions = ["yaml", "yml", "json", "pb", "gz"]

    /// Returns the objects in the order of the files.
    ///
    /// - Parameter path: A file, a folder with files of known extensions, or `-` for standard input.
    static func read(_ path: String) throws -> [FileObject] {
        var isFolder = false
        guard path != "-", FileManager.default.fileExists(atPath: path, isDirectory: &isFolder), isFolder else {
            return try objects(of: path)
        }
        let names: [String]
        do { names = try FileManager.default.subpathsOfDirectory(atPath: path) } catch {
            throw Failure(.noInput, "cannot read \(path): \(error)")
        }
        let wanted = names.sorted().filter { name in extensions.contains { name.hasSuffix(".\($0)") } }
        return try wanted.flatMap { try objects(of: "\(path)/\($0)") }
    }

    private static func objects(of path: String) throws -> [FileObject] {
        let name = Files.shown(path, "standard input")
        var bytes = try Files.read(path)
        if Gzip.isCompressed(bytes) { bytes = try Gzip.expand(bytes) }
        // Text begins with a letter, a brace or white space, and the length of an object with a zero.
        guard bytes.starts(with: Array("k8s\0".utf8)) || bytes.first == 0 else { return try documents(bytes, name) }
        return try Frames.split(bytes, name).enumerated().map { index, range in
            let place = "\(name): object \(index + 1)"
            let object = Array(bytes[range])
            do {
                let envelope = try Envelope(object)
                return FileObject(
                    place: place, bytes: object, apiVersion: envelope.apiVersion, kind: envelope.kind)
            } catch { throw Failure(.data, "\(place): \(error)") }
        }
    }

    private static func documents(_ bytes: [UInt8], _ name: String) throws -> [FileObject] {
        let documents: [Documents.Document]
        do { documents = try Documents.split(bytes) } catch { throw Failure(.data, "\(name): \(error)") }
        return try documents.flatMap { document in
            let place = "\(name), line \(document.line)"
            let value: Value
            do { value = try Value(json: document.json) } catch { throw Failure(.data, "\(place): \(error)") }
            // A file may begin or end with an empty document.
            if value == .null { return [FileObject]() }
            guard case .map(let object) = value else { throw Failure(.data, "\(place): holds no object") }
            guard case .list(let items)? = object["items"], text(object["kind"]).hasSuffix("List") else {
                return [try fileObject(object, document.json, place)]
            }
            return try items.enumerated().map { index, item in
                guard case .map(let object) = item else {
                    throw Failure(.data, "\(place): item \(index + 1) is no object")
                }
                return try fileObject(object, item.json, "\(place), item \(index + 1)")
            }
        }
    }

    private static func fileObject(_ object: ValueMap, _ json: [UInt8], _ place: String) throws -> FileObject {
        let (apiVersion, kind) = (text(object["apiVersion"]), text(object["kind"]))
        guard !apiVersion.isEmpty, !kind.isEmpty else {
            throw Failure(.data, "\(place): holds no object, which has apiVersion and kind")
        }
        return FileObject(place: place, bytes: json, apiVersion: apiVersion, kind: kind)
    }

    private static func text(_ value: Value?) -> String {
        if case .string(let text)? = value { text } else { "" }
    }
}
