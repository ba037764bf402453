import ArgumentParser
import CommandSupport
import OfflineValidation
import Posix
import Wire

struct Input: ParsableArguments {
    @Option(
        name: [.customShort("f"), .customLong("filename")], parsing: .upToNextOption,
        help: ArgumentHelp("Files, directories and archives; - for standard input. (default: -)", valueName: "path"))
    var given: [String] = []

    var paths: [String] { given.isEmpty ? ["-"] : given }
}

struct Output: ParsableArguments {
    @Option(name: .customShort("o"), help: ArgumentHelp("File to write; - for standard output.", valueName: "file"))
    var path = "-"

    /// The format that kubectl users mean by `-o yaml` and `-o json`.
    var format: TextFormat? { TextFormat(rawValue: path) }
}

enum TextFormat: String, EnumerableFlag {
    case yaml, json

    static func help(for format: Self) -> ArgumentHelp? {
        format == .yaml ? "Write YAML, the default. Also: -o yaml." : "Write JSON. Also: -o json."
    }
}

/// The destination and the format of objects as text.
struct TextOutput: ParsableArguments {
    @OptionGroup var output: Output
    @Flag(exclusivity: .exclusive)
    var format: TextFormat?

    /// - Parameter indentsJSON: False for one object per line.
    func writer(indentsJSON: Bool = true) throws -> TextWriter {
        if let format, let other = output.format, format != other {
            throw CommandError(.usage, "--\(format) conflicts with -o \(other); a file of that name is -o ./\(other)")
        }
        return TextWriter(
            format: format ?? output.format ?? .yaml, path: output.format == nil ? output.path : "-",
            indentsJSON: indentsJSON)
    }
}

/// Collects objects, so that a failure leaves no partial file.
struct TextWriter: ~Copyable {
    let format: TextFormat
    let path: String
    let indentsJSON: Bool
    private(set) var count = 0
    private var writer = ByteWriter()

    init(format: TextFormat, path: String, indentsJSON: Bool) {
        self.format = format
        self.path = path
        self.indentsJSON = indentsJSON
    }

    /// Only for YAML.
    mutating func append(comment: String) { writer.append("# \(comment.printable)\n") }

    mutating func append(json: [UInt8]) throws {
        if format == .yaml, count > 0 { writer.append("---\n") }
        try json.withRawSpan { (span) throws(JSONError) in
            switch format {
            case .yaml: try writer.append(yaml: span)
            case .json where indentsJSON: writer.append(indented: span)
            case .json: writer.append(span)
            }
        }
        if format == .json { writer.append("\n") }
        count += 1
    }

    func write() throws {
        var bytes: [UInt8] = writer.array()
        // Unlike YAML, JSON allows control characters from DEL on in strings.
        if format == .json, bytes.contains(where: { $0 >= 0x7f }) {
            bytes = Array(String(decoding: bytes, as: UTF8.self).printableLines.joined(separator: "\n").utf8)
        }
        try OutputFile.write(bytes, to: path)
    }
}

extension FieldValidation: ExpressibleByArgument {
    static let help = ArgumentHelp(
        "Whether unknown fields are errors, warnings or ignored. A duplicate key is at most a warning.",
        valueName: "mode")

    /// Also accepts kubectl's `true` and `false`.
    package init?(argument: String) {
        guard let mode = ["true": .strict, "false": .ignore][argument] ?? Self(rawValue: argument.lowercased())
        else { return nil }
        self = mode
    }

    /// The value of the API's `fieldValidation`.
    var parameter: String {
        switch self {
        case .strict: "Strict"
        case .warn: "Warn"
        case .ignore: "Ignore"
        }
    }
}
