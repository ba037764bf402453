extension Template {
    /// Makes a template of an object that has markers in the places of the variables.
    ///
    /// - Parameter type: The type of protobuf bytes; nil for JSON.
    /// - Returns: nil if a marker stands where another value of its kind could not.
    public init?(_ bytes: [UInt8], of type: MessageType?, markers: Variables) {
        let steps: [UInt8]? = bytes.withCursor { all in
            var cutter: MarkerCutter = MarkerCutter(all, markers, isJSON: type == nil)
            do throws(MarkerCutter.Misplaced) {
                if let type { try cutter.message(all, type.field) } else { try cutter.text(0..<all.end, isJSON: true) }
                cutter.copy(upTo: all.end)
                return cutter.steps.array()
            } catch { return nil }
        }
        guard let steps else { return nil }
        self.init(steps: steps, isJSON: type == nil)
    }
}

/// Replaces markers by variables.
private struct MarkerCutter: ~Copyable {
    struct Misplaced: Error {}

    private struct Place {
        let range: Range<Int>
        let index: Int
        let kind: VariableKind
    }

    var steps: ByteWriter = ByteWriter()
    private let bytes: ByteCursor
    /// The markers that are still to be replaced, in order.
    private var places: ArraySlice<Place>
    private var copied: Int = 0

    init(_ bytes: ByteCursor, _ markers: Variables, isJSON: Bool) {
        var places: [Place] = []
        for (index, entry) in markers.entries.enumerated() {
            var marker: ByteWriter = ByteWriter()
            markers.write(index, asJSON: isJSON, to: &marker)
            marker.array().withCursor { marker in
                var start: Int = bytes.offset(of: marker[0], from: 0)
                while start + marker.end <= bytes.end {
                    let range: Range<Int> = start..<start + marker.end
                    if bytes.equals(range, marker, 0..<marker.end) {
                        places.append(Place(range: range, index: index, kind: entry.kind))
                    }
                    start = bytes.offset(of: marker[0], from: start + 1)
                }
            }
        }
        self.bytes = bytes
        self.places = places.sorted { $0.range.lowerBound < $1.range.lowerBound }[...]
    }

    mutating func copy(upTo end: Int) {
        steps.append(fixed: bytes, copied..<end)
        copied = end
    }

    /// - Parameter fields: Returns a field of the message by its number.
    mutating func message(_ message: ByteCursor, _ fields: (Int) -> Field?, entryOf map: Field? = nil) throws(Misplaced)
    {
        var cursor: ByteCursor = message
        while let place = places.first, place.range.lowerBound < message.end {
            guard let tag = try? cursor.tag() else { throw Misplaced() }
            let length: Int = cursor.position
            guard tag.wireType == WireType.lengthDelimited else {
                guard (try? cursor.skip(tag)) != nil else { throw Misplaced() }
                continue
            }
            guard let part = try? cursor.delimited() else { throw Misplaced() }
            guard place.range.lowerBound < part.upperBound else { continue }
            copy(upTo: length)
            steps.append(.open)
            copied = part.lowerBound
            let field: Field? = map ?? fields(tag.number)
            if map == nil, field?.isMap == true {
                try self.message(bytes.subrange(part), fields, entryOf: field)
            } else if place.range != part, let type = field?.type, map == nil || tag.number == 2 {
                try self.message(bytes.subrange(part), type.field)
            } else {
                try text(part, isJSON: false)
            }
            copy(upTo: part.upperBound)
            steps.append(.close)
        }
    }

    mutating func text(_ text: Range<Int>, isJSON: Bool) throws(Misplaced) {
        while let place = places.first, place.range.lowerBound < text.upperBound {
            guard place.range.lowerBound >= copied, place.range.upperBound <= text.upperBound,
                isJSON || place.kind.isPlain || place.range == text
            else { throw Misplaced() }
            copy(upTo: place.range.lowerBound)
            steps.append(variable: place.index, place.kind)
            copied = place.range.upperBound
            places.removeFirst()
        }
    }
}
