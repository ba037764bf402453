import Wire

/// Searches a text for matches. It follows all possible states at once, in the order of preference of a backtracking
/// search.
///
/// - Complexity: O(text × instructions).
struct RegexMatcher {
    /// A set of states in order of preference.
    private struct Threads {
        private(set) var states: [(state: Int32, start: Int)] = []
        private var places: [Int32]

        init(capacity: Int) { places = [Int32](repeating: 0, count: capacity) }

        mutating func insert(_ state: Int32, start: Int) -> Bool {
            let place = Int(places[Int(state)])
            if place < states.count, states[place].state == state { return false }
            places[Int(state)] = Int32(states.count)
            states.append((state, start))
            return true
        }

        mutating func removeAll() { states.removeAll(keepingCapacity: true) }
    }

    private let program: RegexProgram
    private let text: RegexText
    private var current: Threads
    private var following: Threads
    private var pending: [Int32] = []

    init(_ program: RegexProgram, _ text: [UInt8]) {
        self.program = program
        self.text = RegexText(bytes: text)
        current = Threads(capacity: program.instructions.count)
        following = Threads(capacity: program.instructions.count)
    }

    /// Returns the leftmost match that starts at `start` or later.
    ///
    /// - Parameter isAnswerEnough: Whether to stop at the first match. Its end may then be too early.
    mutating func search(from start: Int, isAnswerEnough: Bool) -> Range<Int>? {
        var found: Range<Int>?
        var position = start
        var visits = start == 0 ? program.instructions.count / 32 : 0
        defer { _ = Budget.spend(steps: visits / 4) }
        current.removeAll()
        while true {
            if found == nil, !program.isAnchored || position == 0 {
                Self.follow(0, start: position, at: position, program, text, &current, &pending)
            }
            if current.states.isEmpty, found != nil || program.isAnchored { return found }
            visits += 1 + current.states.count
            if visits > 4096 {
                guard Budget.spend(steps: visits / 4) else { return nil }
                visits = 0
            }
            let next = text.scalar(at: position)
            following.removeAll()
            for (state, start) in current.states {
                if case .match = program.instructions[Int(state)] {
                    found = start..<position
                    if isAnswerEnough { return found }
                    break  // what comes after is preferred less
                }
                guard let next, accepts(state, next.value) else { continue }
                Self.follow(
                    state + 1, start: start, at: position + next.width, program, text,
                    &following, &pending)
            }
            guard let next else { return found }
            position += next.width
            swap(&current, &following)
        }
    }

    func position(after position: Int) -> Int { position + (text.scalar(at: position)?.width ?? 1) }

    private func accepts(_ state: Int32, _ scalar: UInt32) -> Bool {
        switch program.instructions[Int(state)] {
        case .range(let low, let high): low <= scalar && scalar <= high
        case .set(let index): program.sets[Int(index)].contains(scalar)
        default: false
        }
    }

    /// Adds a state and all states that are reachable from it without consuming a character.
    private static func follow(
        _ state: Int32, start: Int, at position: Int, _ program: RegexProgram, _ text: RegexText,
        _ threads: inout Threads, _ pending: inout [Int32]
    ) {
        pending.append(state)
        while let state = pending.popLast() {
            guard threads.insert(state, start: start) else { continue }
            switch program.instructions[Int(state)] {
            case .jump(let target): pending.append(target)
            case .split(let first, let second):
                pending.append(second)
                pending.append(first)
            case .assertion(let assertion):
                if text.holds(assertion, at: position) { pending.append(state + 1) }
            case .range, .set, .match: break
            }
        }
    }
}

/// A text in valid UTF-8, from a String.
private struct RegexText {
    let bytes: [UInt8]

    func holds(_ assertion: RegexAssertion, at position: Int) -> Bool {
        switch assertion {
        case .textStart: position == 0
        case .textEnd: position == bytes.count
        case .lineStart: position == 0 || bytes[position - 1] == 10
        case .lineEnd: position == bytes.count || bytes[position] == 10
        case .wordBoundary: isWord(position - 1) != isWord(position)
        case .noWordBoundary: isWord(position - 1) == isWord(position)
        }
    }

    private func isWord(_ index: Int) -> Bool {
        bytes.indices.contains(index) && ScalarSet.wordParts.contains(UInt32(bytes[index]))
    }

    /// Returns the scalar at a position and its length in bytes.
    func scalar(at position: Int) -> (value: UInt32, width: Int)? {
        guard position < bytes.count else { return nil }
        let first = UInt32(bytes[position])
        if first < 0x80 { return (first, 1) }
        let width = first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4
        guard position + width <= bytes.count else { return (0xFFFD, 1) }
        var value = first & (0x7F >> UInt32(width))
        for index in 1..<width { value = value << 6 | UInt32(bytes[position + index] & 0x3F) }
        return (value, width)
    }
}
