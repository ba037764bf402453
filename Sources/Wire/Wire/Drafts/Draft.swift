/// A new object of a built-in kind between a request's bytes and the stored bytes, as one array of nodes.
///
/// It holds what a ``Message`` would, but its texts stay in the request's bytes and its nodes have no references, so that
/// reading, changing and encoding it allocate almost nothing. It has no error messages: a body that is unusual in any
/// way makes no draft.
public struct Draft: Sendable {
    /// The index of a node; 0 for none.
    typealias Index = Int32

    /// A part of the body with printable ASCII that JSON does not escape.
    struct Text: BitwiseCopyable {
        let start: Int32
        let end: Int32

        init(_ range: Range<Int>) {
            start = Int32(truncatingIfNeeded: range.lowerBound)
            end = Int32(truncatingIfNeeded: range.upperBound)
        }

        var range: Range<Int> { Int(start)..<Int(end) }
    }

    enum Content: BitwiseCopyable {
        /// The index of its type in the schema.
        case message(Int32)
        case text(Text)
        case int(Int64)
        case bool(Bool)
        /// An index in ``held``.
        case held(Int32)
    }

    /// A message, the value of a field, an element of a list or an entry of a map.
    struct Cell: BitwiseCopyable {
        var content: Content
        var number: UInt8 = 0
        /// Of an entry.
        var key: Content = .bool(false)
        /// Of a message: one bit for each field that is set.
        var present: UInt64 = 0
        /// Of a message: the first node of the field with the lowest number.
        var first: Index = 0
        /// Of a field's first node: the first node of the next field.
        var next: Index = 0
        /// Of a field's first node: its last element or entry.
        var last: Index = 0
        /// The next element or entry.
        var more: Index = 0
    }

    /// A body cannot be read as a draft.
    struct Unusual: Error {}

    /// The time of a larger body is that of its bytes, for which a draft saves nothing.
    static let bytesMax: Int = 64 * 1024
    /// Entries are sorted by insertion.
    static let entriesMax: Int = 128
    static let root: Index = 1

    public let type: MessageType
    let body: [UInt8]
    let plan: TranscodePlan = TranscodePlan.shared
    var nodes: [Cell] = []
    /// Values that are not in the body, or not as they are stored.
    var held: [Value] = []
    /// The message that edits change.
    var current: Index = Draft.root

    init(_ type: MessageType, body: [UInt8]) {
        self.type = type
        self.body = body
        nodes.reserveCapacity(32 + min(body.count / 12, 224))
        held.reserveCapacity(32)
        nodes.append(Cell(content: .bool(false)))
        nodes.append(Cell(content: .message(Int32(type.index))))
    }

    subscript(index: Index) -> Cell {
        @inline(__always) get { nodes[Int(index)] }
        @inline(__always) _modify { yield &nodes[Int(index)] }
    }

    /// The index of a message's type; nil for any other node.
    @inline(__always)
    func type(of node: Index) -> Int? { if case .message(let type) = self[node].content { Int(type) } else { nil } }

    /// Traps if the message has no such field.
    func field(_ number: Int, in message: Index) -> TranscodePlan.Field {
        guard let type = type(of: message), let field = plan.field(number, of: type) else {
            preconditionFailure("a message in a \(self.type.kind) has no field \(number)")
        }
        return field
    }

    /// The first node of a field; 0 if it is absent.
    @inline(__always)
    func first(_ number: Int, of message: Index) -> Index {
        guard self[message].present &>> number & 1 == 1 else { return 0 }
        var node: Index = self[message].first
        while self[node].number != number { node = self[node].next }
        return node
    }

    @inline(__always)
    mutating func add(_ content: Content) -> Index { nodes.add(Cell(content: content)) }

    mutating func hold(_ value: Value) -> Content { .held(held.add(value)) }

    /// Makes a node the value of a field that is absent, or the last element of its list or map.
    mutating func link(_ node: Index, as number: Int, to message: Index) {
        self[node].number = UInt8(truncatingIfNeeded: number)
        let head: Index = first(number, of: message)
        guard head == 0 else {
            self[self[head].last].more = node
            self[head].last = node
            return
        }
        self[node].last = node
        self[message].present |= 1 &<< number
        let before: Index = field(before: number, of: message)
        self[node].next = before == 0 ? self[message].first : self[before].next
        if before == 0 { self[message].first = node } else { self[before].next = node }
    }

    mutating func remove(_ number: Int, from message: Index) {
        let head: Index = first(number, of: message)
        guard head != 0 else { return }
        self[message].present &= ~(1 &<< number)
        let before: Index = field(before: number, of: message)
        if before == 0 { self[message].first = self[head].next } else { self[before].next = self[head].next }
    }

    private func field(before number: Int, of message: Index) -> Index {
        var before: Index = 0
        var node: Index = self[message].first
        while node != 0, self[node].number < number {
            before = node
            node = self[node].next
        }
        return before
    }

    /// Sets a field that is absent, unless the value is zero and the field does not distinguish that from absent.
    @inline(__always)
    mutating func link(_ node: Index, asValueOf field: TranscodePlan.Field, to message: Index) {
        if field.isOptional || !isZero(node) { link(node, as: Int(field.number), to: message) }
    }

    func isZero(_ node: Index) -> Bool {
        switch self[node].content {
        case .message: self[node].present == 0
        case .text(let text): text.start == text.end
        case .int(let number): number == 0
        case .bool(let bool): !bool
        case .held(let index): held[Int(index)].isZero
        }
    }

    /// Adds an entry to a map, in the order of the keys.
    ///
    /// - Throws: If the key is there already, or the map is too large.
    mutating func insert(_ entry: Index, as number: Int, to message: Index) throws(Unusual) {
        let head: Index = first(number, of: message)
        let key: Content = self[entry].key
        if head == 0 || precedes(self[self[head].last].key, key) { return link(entry, as: number, to: message) }
        var place: Index = head
        for _ in 0..<Self.entriesMax {
            guard precedes(self[place].key, key) else { break }
            place = self[place].more
        }
        guard precedes(key, self[place].key) else { throw Unusual() }
        // The new entry takes the place, and the one that was there follows it.
        let links: Cell = self[place]
        let new: Cell = self[entry]
        self[entry] = links
        self[place] = new
        self[place].number = links.number
        self[place].next = links.next
        self[place].last = links.last
        self[place].more = entry
        if self[head].last == place { self[head].last = entry }
    }

    func precedes(_ one: Content, _ other: Content) -> Bool {
        guard case .text(let a) = one, case .text(let b) = other else { return text(one).precedes(text(other)) }
        return body.withCursor { $0.precedes(a.range, b.range) }
    }

    /// Empty for content that is no text.
    func text(_ content: Content) -> String {
        switch content {
        case .text(let text): body.withCursor { $0.repairedString(text.range) }
        case .held(let index): String(held[Int(index)]) ?? ""
        case .message, .int, .bool: ""
        }
    }
}
