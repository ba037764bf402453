import ArgumentParser
import CommandSupport
import Manifests
import Posix
import Wire

struct Inspect: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print the fields of protobuf with offset, number, name, type and value.",
        discussion: "Fields that are not in the schema have the name ?.")

    @OptionGroup var input: Input

    func run() throws {
        try reporting {
            var fileCount = 0
            var files = ObjectFiles()
            files.extensions = ["pb", "bin", "gz"]
            for file in try files.files(at: input.paths) {
                try files.forEachContent(of: file) { file, bytes in
                    guard file.isNamed || Frames.isBinary(bytes) else { return false }
                    try show(bytes, file.name)
                    fileCount += 1
                    return true
                }
            }
            files.reportSkipped()
            if fileCount == 0 { throw CommandError(.data, "\(InputFile.names(input.paths)): there is no object in it") }
        }
    }

    private func show(_ bytes: [UInt8], _ name: String) throws {
        let places: [Frames.Part]
        do { places = try Frames.split(bytes) } catch { throw CommandError(.data, "\(name): \(error)") }
        var lines: [String] = []
        var failure: CommandError?
        for place in places where failure == nil {
            if let label = place.label { lines.append(label) }
            switch place.content {
            case .envelope: failure = inspect(bytes, place.range, name, &lines)
            case .json:
                guard Array(bytes[place.range]).jsonObject != nil else {
                    throw CommandError(
                        .data, "\(name): byte \(place.range.lowerBound): neither protobuf nor a line of JSON")
                }
                lines.append("          JSON \(String(decoding: bytes[place.range], as: UTF8.self))")
            case .encrypted(let encryption): lines.append(encryption)
            case .cutOff: failure = CommandError(.data, "\(name): \(Frames.cutOff)")
            }
        }
        try OutputFile.write(Array((lines.map(\.printable).joined(separator: "\n") + "\n").utf8), to: "-")
        if let failure { throw failure }
    }

    /// Adds the lines of an object, and returns its errors.
    private func inspect(
        _ bytes: [UInt8], _ place: Range<Int>, _ name: String, _ lines: inout [String]
    ) -> CommandError? {
        let object = Array(bytes[place])
        do {
            let envelope = try Envelope(object)
            let type = Schema.kind(envelope.apiVersion, envelope.kind)
            lines.append(
                "\(envelope.apiVersion) \(envelope.kind)"
                    + (type == nil ? " (not in the schema)" : ""))
            if let json = Frames.json(in: object, envelope) {
                lines.append("          JSON \(String(decoding: json, as: UTF8.self))")
                return nil
            }
            let (inspection, error) = Inspection.read(object, envelope.raw, as: type)
            lines += inspection.fields.map { line($0, base: place.lowerBound) }
            return error.map { CommandError(.data, "\(name): \($0)") }
        } catch {
            return CommandError(.data, "\(name): \(error)")
        }
    }

    private func line(_ field: InspectedField, base: Int) -> String {
        let offset = "\(field.offset + base)"
        let padding = String(repeating: " ", count: max(0, 8 - offset.count))
        let indent = String(repeating: "  ", count: field.depth)
        let value = field.value.map { " \($0)" } ?? ""
        let head = "\(padding)\(offset)  \(indent)\(field.number) \(field.name ?? "?")"
        return "\(head) \(field.type)\(value)"
    }
}
