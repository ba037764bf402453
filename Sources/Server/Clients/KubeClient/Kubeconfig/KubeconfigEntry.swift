import FoundationEssentials
import Posix
import Wire

/// A map in a kubeconfig file: the file itself, or a cluster, a user or a context in it.
struct KubeconfigEntry: Sendable {
    private static let fileBytesMax: Int = 256 * 1024 * 1024

    var fields = ValueMap()
    /// The directory of the file, to which relative paths refer.
    var folder: String = ""

    /// Returns the text under a key; nil if it is missing or empty.
    func text(_ key: String) throws(KubeconfigError) -> String? {
        switch fields[key] {
        case nil, .null?: return nil
        case .string(let text)?: return text.isEmpty ? nil : text
        default: throw KubeconfigError("\(key): not text; put its value between quotes")
        }
    }

    func flag(_ key: String) throws(KubeconfigError) -> Bool {
        switch fields[key] {
        case nil, .null?: return false
        case .bool(let isSet)?: return isSet
        default: throw KubeconfigError("\(key): not true or false")
        }
    }

    func entry(_ key: String) throws(KubeconfigError) -> KubeconfigEntry? {
        switch fields[key] {
        case nil, .null?: return nil
        case .map(let fields)?: return KubeconfigEntry(fields: fields, folder: folder)
        default: throw KubeconfigError("\(key): not a map")
        }
    }

    func texts(_ key: String) throws(KubeconfigError) -> [String] {
        try list(key).map { value throws(KubeconfigError) in
            guard case .string(let text) = value else {
                throw KubeconfigError("\(key): put each element between quotes")
            }
            return text
        }
    }

    func entries(_ key: String) throws(KubeconfigError) -> [KubeconfigEntry] {
        try list(key).map { value throws(KubeconfigError) in
            guard case .map(let fields) = value else { throw KubeconfigError("\(key): an element is not a map") }
            return KubeconfigEntry(fields: fields, folder: folder)
        }
    }

    private func list(_ key: String) throws(KubeconfigError) -> [Value] {
        switch fields[key] {
        case nil, .null?: return []
        case .list(let elements)?: return elements
        default: throw KubeconfigError("\(key): not a list")
        }
    }

    /// Returns the base64 data under `key` with the suffix `-data`, or the content of the file that `key` names.
    func material(_ key: String) throws(KubeconfigError) -> [UInt8]? {
        if let text = try text("\(key)-data") {
            guard let data = Data(base64Encoded: text.filter { !$0.isWhitespace }) else {
                throw KubeconfigError("\(key)-data: not base64")
            }
            return [UInt8](data)
        }
        guard let file = try text(key) else { return nil }
        return try contents(file, for: key)
    }

    func contents(_ file: String, for key: String) throws(KubeconfigError) -> [UInt8] {
        do throws(FileError) { return try Files.read(path(file), bytesMax: Self.fileBytesMax) } catch {
            throw KubeconfigError("\(key): cannot read \(path(file))")
        }
    }

    /// As in client-go, a key without a certificate is ignored.
    func clientKey() throws(KubeconfigError) -> [UInt8] {
        if try text("client-certificate") == nil, try text("client-certificate-data") == nil { return [] }
        return try material("client-key") ?? []
    }

    func path(_ file: String) -> String { file.hasPrefix("/") || folder.isEmpty ? file : "\(folder)/\(file)" }
}

extension KubeconfigEntry {
    /// An empty document is an empty map.
    init(_ root: Value, folder: String) throws(KubeconfigError) {
        switch root {
        case .map(let fields): self.init(fields: fields, folder: folder)
        case .null: self.init(folder: folder)
        default: throw KubeconfigError("the document is not a map")
        }
    }

    /// For the output of a program.
    init(yaml: [UInt8], folder: String) throws(KubeconfigError) {
        let root: Value
        do { root = try Value(yaml: yaml) } catch { throw KubeconfigError(error.description) }
        try self.init(root, folder: folder)
    }

    init(path: String) throws(KubeconfigError) {
        let folder = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        let bytes: [UInt8] = try KubeconfigEntry().contents(path, for: "kubeconfig")
        let file: KubernetesFile
        do { file = try KubernetesFile(bytes, at: path, .takesLastKey) } catch {
            throw KubeconfigError(error.description)
        }
        for key in file.outline.map({ KubeconfigKeys.unknown(in: $0) }) ?? [] {
            FileWarnings.shared.add(key.message, line: key.line, in: path)
        }
        try self.init(file.value, folder: folder.isEmpty && path.hasPrefix("/") ? "/" : folder)
    }
}
