import Posix
import Wire

/// A YAML or JSON file that configures a tool, such as a kustomization.
struct ToolFile {
    struct Problem: Error {
        var line = 1
        let message: String
    }

    private(set) var documents: [(value: Value, outline: Outline)] = []

    init(at path: Path) throws(Problem) {
        let bytes: [UInt8]
        do throws(FileError) { bytes = try path.read() } catch { throw Problem(message: "\(error)") }
        try self.init(bytes)
    }

    init(_ bytes: [UInt8]) throws(Problem) {
        var results: [Result<Documents.Outlined, Documents.Failure>] = []
        Documents.forEachOutlined(in: bytes) { results.append($0) }
        for result in results {
            do {
                var document: Documents.Outlined = try result.get()
                documents.append((try Value(json: document.json(of: document.outline)), document.outline))
            } catch let failure as Documents.Failure {
                throw Problem(line: failure.line, message: failure.problem)
            } catch { throw Problem(message: "\(error)") }
        }
    }

    /// The documents that are maps.
    var maps: [ValueMap] { documents.compactMap(\.value.asMap) }
}

extension Value {
    var asMap: ValueMap? { if case .map(let map) = self { map } else { nil } }
    var asList: [Value]? { if case .list(let list) = self { list } else { nil } }
    var asString: String? { if case .string(let text) = self { text } else { nil } }

    /// A string, a number or a Boolean as text.
    var scalarText: String? {
        switch self {
        case .string(let text): text
        case .int, .double, .bool: String(decoding: json, as: UTF8.self)
        default: nil
        }
    }
}

extension [UInt8] {
    /// The lines of UTF-8 text, without their endings.
    var textLines: [String] {
        split(separator: 0x0a, omittingEmptySubsequences: false).map { line in
            String(decoding: line.last == 0x0d ? line.dropLast() : line, as: UTF8.self)
        }
    }
}
