/// The bytes of an object with places for variables.
public struct Template: Sendable {
    /// What a step writes.
    enum Step: UInt8 {
        /// The bytes that follow their count, which has two bytes.
        case fixed
        /// The length of what the steps up to the matching ``close`` write.
        case open
        case close
        /// The variable whose index follows its kind.
        case variable
    }

    private let steps: [UInt8]
    private let isJSON: Bool

    init(steps: [UInt8], isJSON: Bool) { (self.steps, self.isJSON) = (steps, isJSON) }

    public var byteCount: Int { steps.count }

    /// Returns the bytes with these variables, which must be of the kinds that it was made with.
    public func filled(with variables: Variables) -> [UInt8] {
        var writer: ByteWriter = ByteWriter(capacity: steps.count + variables.bytes.count + 256)
        steps.withCursor { steps in
            var steps: ByteCursor = steps
            write(&steps, variables, to: &writer)
        }
        return writer.array()
    }

    private func write(_ steps: inout ByteCursor, _ variables: Variables, to writer: inout ByteWriter) {
        while let step = steps.next.flatMap(Step.init) {
            let start: Int = steps.position + 1
            switch step {
            case .fixed:
                steps.position = start + 2 + Int(steps[start]) + Int(steps[start + 1]) << 8
                writer.append(steps, start + 2..<steps.position)
            case .open:
                steps.position = start
                writer.append(0)
                let content: Int = writer.count
                write(&steps, variables, to: &writer)
                writer.endField(content)
            case .close: return steps.position = start
            case .variable:
                steps.position = start + 2
                variables.write(Int(steps[start + 1]), asJSON: isJSON, to: &writer)
            }
        }
    }
}

extension ByteWriter {
    mutating func append(_ step: Template.Step) { append(step.rawValue) }

    mutating func append(fixed bytes: ByteCursor, _ range: Range<Int>) {
        var start: Int = range.lowerBound
        while start < range.upperBound {
            let count: Int = min(range.upperBound - start, Int(UInt16.max))
            append(.fixed)
            append(UInt8(truncatingIfNeeded: count))
            append(UInt8(truncatingIfNeeded: count >> 8))
            append(bytes, start..<start + count)
            start += count
        }
    }

    mutating func append(variable index: Int, _ kind: VariableKind) {
        append(.variable)
        append(kind.rawValue)
        append(UInt8(truncatingIfNeeded: index))
    }
}
