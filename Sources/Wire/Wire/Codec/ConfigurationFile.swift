/// A YAML or JSON file that people write to configure a program. It keeps the lines and the text of its values, and
/// lists what these values leave out.
public struct ConfigurationFile: Sendable {
    public struct Problem: Error, Equatable, CustomStringConvertible {
        /// From 1.
        public let line: Int
        public let message: String

        public init(line: Int = 1, message: String) {
            self.line = line
            self.message = message
        }

        public var description: String { "line \(line): \(message)" }
    }

    public typealias Document = (value: Value, outline: Outline)

    /// Without the empty ones.
    public private(set) var documents: [Document] = []
    /// Of equal keys in a map, only the last one has an effect.
    public private(set) var repeatedKeys: [Problem] = []
    /// Text that is in none of the documents.
    public private(set) var remainders: [Problem] = []

    /// Reads all documents, as kubectl does.
    public init(_ bytes: [UInt8]) throws(Problem) {
        var results: [Result<Documents.Outlined, Documents.Failure>] = []
        Documents.forEachPart(of: Documents.utf8(bytes), linesBefore: 0) { results.append($0) }
        for result in results { try add(try result.mapError(Problem.init).get()) }
    }

    /// Reads the first document, as Kubernetes' components do.
    public init(firstDocumentOf bytes: [UInt8]) throws(Problem) {
        let first: Documents.Outlined?
        do throws(Documents.Failure) { first = try Documents.firstOutlined(in: Documents.utf8(bytes)) } catch {
            throw Problem(error)
        }
        if let first { try add(first) }
    }

    private mutating func add(_ document: Documents.Outlined) throws(Problem) {
        var document: Documents.Outlined = document
        let outline: Outline = document.outline
        let json: [UInt8]
        do throws(Documents.Failure) { json = try document.json(of: outline) } catch { throw Problem(error) }
        do throws(JSONError) { documents.append((try Value(json: json), outline)) } catch {
            throw Problem(line: outline.line, message: "\(error)")
        }
        repeatedKeys += outline.duplicates.map { Problem(line: $0.line, message: "duplicate key \"\($0.path)\"") }
        guard let remainder = document.remainder else { return }
        let message = "text after the end of the document"
        remainders.append(Problem(line: remainder.line, message: message))
    }
}

extension ConfigurationFile.Problem {
    fileprivate init(_ failure: Documents.Failure) { self.init(line: failure.line, message: failure.problem) }
}
