/// An error in JSON, in kube-apiserver's words.
public enum JSONError: Error, Equatable, CustomStringConvertible {
    /// Invalid JSON, with the offset at which the error was detected.
    case syntax(String, offset: Int)
    /// Valid JSON of the wrong type for the field.
    case mismatch(String, offset: Int)
    case tooBig
    case tooDeep(offset: Int)

    public var description: String {
        switch self {
        case .syntax(let text, _), .mismatch(let text, _): text
        case .tooBig: "the object is larger than \(InputLimits.objectBytesMax) bytes"
        case .tooDeep: "exceeded max depth"
        }
    }

    /// The offset at which the error was detected.
    public var offset: Int {
        switch self {
        case .syntax(_, let offset), .mismatch(_, let offset), .tooDeep(let offset): offset
        case .tooBig: InputLimits.objectBytesMax
        }
    }
}
