import OfflineValidation
import Wire

/// The lines of the text and the Markdown output. They may have control characters.
extension ObjectChange {
    /// Longer maps and lists are shown as YAML.
    private static let inlineBytesMax = 100
    /// Of unchanged lines around a change in a text.
    private static let contextCount = 2

    var headLines: [String] {
        let sign: String =
            switch kind {
            case .added: "+"
            case .changed: "~"
            case .removed: "-"
            }
        let origin: String = previousFile.map { ", moved from \($0)" } ?? ""
        return ["\(sign) \(identity.title) (\(file)\(origin))"] + marks.map { "!   \($0.message)" }
    }

    var lines: [String] {
        headLines + fields.flatMap(Self.lines) + randomFields.map { "#   \($0): differs in every rendering" }
    }

    private static func lines(of field: FieldChange) -> [String] {
        if field.isHidden {
            let sign: String = field.kind == .added ? "+" : field.kind == .removed ? "-" : "~"
            return ["\(sign)   \(field.path): (hidden)"]
        }
        if case .string(let old)? = field.old, case .string(let new)? = field.new, (old + new).contains("\n") {
            return ["~   \(field.path):"] + lines(from: split(old), to: split(new))
        }
        let name: String = field.kind == .reordered ? "order of \(field.path)" : field.path
        return (field.old.map { lines(name, $0, sign: "-") } ?? [])
            + (field.new.map { lines(name, $0, sign: "+") } ?? [])
    }

    private static func lines(_ name: String, _ value: Value, sign: String) -> [String] {
        let json: [UInt8] = value.json
        var block: String? = value.asString.flatMap { $0.contains("\n") ? $0 : nil }
        if json.count > inlineBytesMax, value.asString == nil { block = yaml(json) }
        guard let block else { return ["\(sign)   \(name): \(String(decoding: json, as: UTF8.self))"] }
        let lines: [String] = split(block)
        return ["\(sign)   \(name):"] + lines.dropLast(lines.last == "" ? 1 : 0).map { "\(sign)     \($0)" }
    }

    private static func lines(from old: [String], to new: [String]) -> [String] {
        var lines: [(sign: String, text: String)] = []
        var inserted: [(sign: String, text: String)] = []
        for step in Alignment(old, new).steps {
            switch step {
            case .kept(let index):
                lines += inserted + [("|", new[index])]
                inserted = []
            case .replaced(let before, let after):
                lines.append(("-", old[before]))
                inserted.append(("+", new[after]))
            case .removed(let index): lines.append(("-", old[index]))
            case .inserted(let index): inserted.append(("+", new[index]))
            }
        }
        lines += inserted
        if let last = lines.last, last.sign == "|", last.text.isEmpty { lines.removeLast() }
        func isShown(_ index: Int) -> Bool {
            lines[max(0, index - contextCount)..<min(lines.count, index + contextCount + 1)].contains { $0.sign != "|" }
        }
        return lines.indices.compactMap { index in
            if isShown(index) { return "\(lines[index].sign)     \(lines[index].text)" }
            return index == 0 || isShown(index - 1) ? "|     ..." : nil
        }
    }

    private static func split(_ text: String) -> [String] {
        text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
    }

    /// Returns nil if the value is nested too deeply, so that it is shown as JSON.
    private static func yaml(_ json: [UInt8]) -> String? {
        var writer = ByteWriter()
        do { try json.withRawSpan { (span) throws(JSONError) in try writer.append(yaml: span) } } catch { return nil }
        return String(decoding: writer.array(), as: UTF8.self)
    }
}
