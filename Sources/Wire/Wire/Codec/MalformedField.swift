/// A value that cannot be decoded as its field's type. Kubernetes reports only the first one, often without its path.
public struct MalformedField: Equatable, Sendable {
    /// `spec.containers[0].resources.limits.memory`
    public let path: String
    /// The value as JSON.
    public let value: String
    /// In Kubernetes' words.
    public let message: String
    /// Nil if the schema does not say.
    public let expected: Expectation?

    /// What the schema has in the place of the value.
    public enum Expectation: Equatable, Sendable {
        case list, map
        case value(FieldKind)
    }

    /// Each field costs one pass over the object.
    private static let countMax = 20

    /// Decodes an object, and continues after each malformed field as if it were null.
    ///
    /// - Returns: The malformed fields, and the issues of strict validation in the rest of the object.
    public static func all(in json: [UInt8], as type: MessageType) -> (
        fields: [MalformedField], issues: [DecodingIssue]
    ) {
        var json = json
        var fields: [MalformedField] = []
        while fields.count < countMax {
            do throws(JSONError) {
                let read = try json.withRawSpan { (span) throws(JSONError) in try JSONReader.read(span, as: type) }
                return (fields, read.issues)
            } catch {
                guard case .mismatch(let message, let offset) = error, let (path, range) = value(at: offset, in: json)
                else { break }
                let value = String(decoding: json[range], as: UTF8.self)
                guard value != "null" else { break }
                fields.append(
                    MalformedField(
                        path: Outline.text(of: path), value: value, message: message,
                        expected: expectation(at: path[...], in: type)))
                json.replaceSubrange(range, with: "null".utf8)
            }
        }
        return (fields, [])
    }

    private static func expectation(at path: ArraySlice<Outline.Step>, in type: MessageType) -> Expectation? {
        guard case .key(let name)? = path.first, let field = type.path(to: name)?.field else { return nil }
        var rest = path.dropFirst()
        if field.isList || field.isMap, rest.popFirst() == nil { return field.isList ? .list : .map }
        return rest.isEmpty ? .value(field.kind) : field.type.flatMap { expectation(at: rest, in: $0) }
    }

    /// Returns the innermost value that begins at, contains or ends at an offset; nil if that is the whole text.
    private static func value(at offset: Int, in json: [UInt8]) -> (path: [Outline.Step], range: Range<Int>)? {
        var outline: Outline
        do throws(JSONError) { outline = try Outline(json: json, firstLine: 1) } catch { return nil }
        var path: [Outline.Step] = []
        var found: Range<Int>?
        descent: while true {
            let parts: [(Outline.Step, Outline)] =
                outline.members.map { (.key($0.key), $0.value) }
                + outline.elements.enumerated().map { (.index($0.offset), $0.element) }
            for (step, part) in parts {
                guard case .json(_, let range, _) = part.source, (range.lowerBound...range.upperBound).contains(offset)
                else { continue }
                path.append(step)
                outline = part
                found = range
                continue descent
            }
            return found.map { (path, $0) }
        }
    }
}
