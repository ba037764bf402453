/// What the inputs of a write have in common with those of similar writes: all their bytes, except for the values of
/// variables. It says which variables are equal.
///
/// One pass over each input makes it, without decoding anything else. It checks nothing: an input is valid if one with
/// the same skeleton was.
public struct Skeleton: ~Copyable {
    /// An input is unusual, or has too many variables.
    public struct Unusual: Error {}

    /// The place of an input in ``key``.
    public struct Part: Sendable {
        fileprivate let range: Range<Int>
        fileprivate let isJSON: Bool

        /// Returns the input with places for its variables.
        public func template(in key: [UInt8]) -> Template { Template(steps: Array(key[range]), isJSON: isJSON) }
    }

    /// Leaves indices for the variables that the server adds.
    private static let variablesMax: Int = 240

    public private(set) var variables: Variables = Variables()
    var steps: ByteWriter = ByteWriter(capacity: 4096)
    /// The end of the input's bytes that ``steps`` has.
    var copied: Int = 0

    public init() {}

    /// Returns the bytes that are equal for similar writes. Must be called last.
    public mutating func key() -> [UInt8] { steps.array() }

    public mutating func add(_ number: UInt64) { steps.appendVarint(number) }

    public mutating func add(_ text: String) {
        steps.appendVarint(UInt64(text.utf8.count))
        steps.append(text)
    }

    /// Adds a time as a variable, and returns its index.
    public mutating func add(_ time: Timestamp) throws(Unusual) -> Int {
        guard time.seconds >= 0, time == time.clamped else { throw Unusual() }
        return try add(variable: time.withMessage { variables.index(of: $0, .time) }, .time)
    }

    /// Adds an object in protobuf, with or without an envelope.
    public mutating func add(protobuf: [UInt8], _ paths: VariablePaths) throws(Unusual) -> Part {
        try add(protobuf, isJSON: false) { (skeleton, bytes) throws(Unusual) in
            let isEnveloped: Bool = Envelope.isMagic(bytes)
            do {
                try skeleton.message(
                    bytes.subrange((isEnveloped ? 4 : 0)..<bytes.end), paths.nodes,
                    isEnveloped ? VariablePaths.envelope : VariablePaths.root)
            } catch { throw Unusual() }
        }
    }

    /// Adds an object in JSON.
    public mutating func add(json: [UInt8], _ paths: VariablePaths) throws(Unusual) -> Part {
        try add(json, isJSON: true) { (skeleton, bytes) throws(Unusual) in
            var syntax: JSONSyntax = JSONSyntax(bytes)
            do { try skeleton.value(&syntax, paths.nodes, VariablePaths.root) } catch { throw Unusual() }
        }
    }

    private mutating func add(
        _ input: [UInt8], isJSON: Bool, _ scan: (inout Skeleton, ByteCursor) throws(Unusual) -> Void
    ) throws(Unusual) -> Part {
        let start: Int = steps.count
        copied = 0
        try input.withCursor { (bytes) throws(Unusual) in
            try scan(&self, bytes)
            copy(bytes, upTo: bytes.end)
        }
        defer { steps.append(.close) }
        return Part(range: start..<steps.count, isJSON: isJSON)
    }

    // MARK: For the readers of inputs

    mutating func copy(_ bytes: ByteCursor, upTo end: Int) {
        steps.append(fixed: bytes, copied..<end)
        copied = end
    }

    private mutating func add(variable index: Int, _ kind: VariableKind) throws(Unusual) -> Int {
        guard index < Self.variablesMax else { throw Unusual() }
        steps.append(variable: index, kind)
        return index
    }

    /// Puts a variable in the place of a range of the input, if the range's text is of the kind.
    mutating func cut(_ range: Range<Int>, of bytes: ByteCursor, text: ByteCursor, _ kind: VariableKind) throws(Unusual)
    {
        // Texts with different bytes can be equal in Unicode.
        guard text.isASCII else { throw Unusual() }
        guard !text.isAtEnd, kind.accepts(TextBytes(cursor: text)) else { return }
        copy(bytes, upTo: range.lowerBound)
        _ = try add(variable: variables.index(of: text, kind), kind)
        copied = range.upperBound
    }

    /// Whether an annotation may have rules: its prefix is a domain of Kubernetes or Martlet.
    static func hasRules(annotation key: ByteCursor) -> Bool {
        key.hasKeyPrefix(endingWith: "kubernetes.io") || key.hasKeyPrefix(endingWith: "k8s.io")
            || key.hasKeyPrefix(endingWith: "martlet.dev")
    }
}
