import Posix
import Wire

extension ConfigurationFile {
    init(at path: Path) throws(Problem) {
        let bytes: [UInt8]
        do throws(FileError) { bytes = try path.read() } catch { throw Problem(message: "\(error)") }
        try self.init(whole: bytes)
    }

    /// Rejects text that is in no document.
    init(whole bytes: [UInt8]) throws(Problem) {
        try self.init(bytes)
        if let remainder = remainders.first { throw remainder }
    }

    /// The documents that are maps.
    var maps: [ValueMap] { documents.compactMap(\.value.asMap) }
}

extension Value {
    var isUnset: Bool { [Value.null, .string(""), .list([]), .map(ValueMap())].contains(self) }

    /// A string, a number or a Boolean as text.
    var scalarText: String? {
        switch self {
        case .string(let text): text
        case .int, .double, .bool: String(decoding: json, as: UTF8.self)
        default: nil
        }
    }

    /// Returns the value with each key and each string replaced.
    func replacingStrings(_ replace: (_ text: String, _ isKey: Bool) -> Value) -> Value {
        switch self {
        case .string(let text): return replace(text, false)
        case .list(let list): return .list(list.map { $0.replacingStrings(replace) })
        case .map(let map):
            var result = ValueMap()
            for entry in map.entries {
                result[replace(entry.key, true).asString ?? entry.key] = entry.value.replacingStrings(replace)
            }
            return .map(result)
        default: return self
        }
    }
}

extension ValueMap {
    /// Returns the keys that have a value, and are not among the words of `known`.
    func keys(otherThan known: String) -> [String] {
        let kept: ValueMap = keeping(known)
        return entries.filter { !$0.value.isUnset && kept[$0.key] == nil }.map(\.key)
    }

    /// Returns the entries whose keys are among the words of `keys`.
    func keeping(_ keys: String) -> ValueMap {
        var result = ValueMap()
        for key in keys.split(separator: " ").map(String.init) { result[key] = self[key] }
        return result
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
