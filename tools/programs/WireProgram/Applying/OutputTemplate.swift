import ArgumentParser
import Wire

/// The template of `-o jsonpath=`: text with paths in braces.
struct OutputTemplate: Equatable {
    private indirect enum Part: Equatable {
        case text(String)
        case path(JSONPath)
        case range(JSONPath, [Part])
    }

    private static let depthMax: Int = 16

    private let parts: [Part]

    init(_ text: String) throws {
        var rest: Substring = text[...]
        parts = try Self.parts(&rest, depth: 0)
    }

    func rendered(_ object: Value) throws -> String { try Self.rendered(parts, object) }

    private static func rendered(_ parts: [Part], _ object: Value) throws -> String {
        var output: String = ""
        for part in parts {
            switch part {
            case .text(let text): output += text
            case .path(let path):
                let values: [Value] = try path.values(in: object)
                output += values.map { $0.asString ?? String(decoding: $0.json, as: UTF8.self) }.joined(separator: " ")
            case .range(let path, let body):
                for item in try path.values(in: object) { output += try rendered(body, item) }
            }
        }
        return output
    }

    /// Reads to the end of the template, or of the current range.
    private static func parts(_ rest: inout Substring, depth: Int) throws -> [Part] {
        guard depth < depthMax else { throw ValidationError("the template nests too deeply") }
        var found: [Part] = []
        while let start = rest.firstIndex(of: "{") {
            found.append(.text(String(rest[..<start])))
            rest = rest[start...].dropFirst()
            let inside: Substring = try action(&rest).drop { $0 == " " }
            if inside.split(separator: " ") == ["end"] {
                guard depth > 0 else { throw ValidationError("the template has an {end} without a {range}") }
                return found
            } else if inside.hasPrefix("range ") {
                let path = try JSONPath(String(inside.dropFirst("range ".count)))
                found.append(.range(path, try parts(&rest, depth: depth + 1)))
            } else {
                found.append(.path(try JSONPath(String(inside))))
            }
        }
        found.append(.text(String(exchange(&rest, with: ""))))
        return found
    }

    /// Reads to the next closing brace that is not in quotes.
    private static func action(_ rest: inout Substring) throws -> Substring {
        let whole: Substring = rest
        var quote: Character?
        while case let position = rest.startIndex, let character = rest.popFirst() {
            if quote == nil, character == "}" { return whole[..<position] }
            if character == "\\" {
                rest = rest.dropFirst()
            } else if let opening = quote, character == opening {
                quote = nil
            } else if quote == nil, character == "\"" || character == "'" {
                quote = character
            }
        }
        throw ValidationError("the template has a { without a }")
    }
}
