/// The bytes of one valid JSON value, which are copied into other JSON without a tree.
public struct JSONText: Sendable {
    package let bytes: [UInt8]

    /// Takes the output of an encoder without a check.
    package init(written bytes: [UInt8]) { self.bytes = bytes }

    public init(_ value: Value) { bytes = value.json }

    /// Checks a client's JSON, and removes its white space.
    package init(checking bytes: [UInt8]) throws(JSONError) {
        self.bytes = try bytes.withCursor { (cursor) throws(JSONError) in
            try JSONSyntax.check(cursor)
            var syntax = JSONSyntax(cursor)
            var writer = ByteWriter(capacity: bytes.count)
            syntax.skipSpace()
            while !syntax.cursor.isAtEnd {
                let start: Int = syntax.cursor.position
                while let byte = syntax.cursor.next, byte > UInt8(ascii: " ") {
                    if byte == UInt8(ascii: "\"") { _ = try syntax.string() } else { syntax.cursor.position += 1 }
                }
                writer.appendRaw(cursor, start..<syntax.cursor.position)
                syntax.skipSpace()
            }
            return writer.array()
        }
    }

    /// Returns an encoder's object, or list of objects, without `metadata.managedFields`.
    ///
    /// - Parameter isList: If false, nothing after the metadata is read.
    package func withoutManagedFields(isList: Bool) throws(JSONError) -> JSONText {
        try bytes.withCursor { (cursor) throws(JSONError) in
            var syntax = JSONSyntax(cursor, depthMax: InputLimits.writtenDepthMax)
            var omitted: [Range<Int>] = []
            try syntax.findManagedFields(&omitted, stopsAfterMetadata: !isList)
            if omitted.isEmpty { return self }
            var writer = ByteWriter(capacity: bytes.count)
            var start: Int = 0
            for range in omitted {
                writer.append(cursor, start..<range.lowerBound)
                start = range.upperBound
            }
            writer.append(cursor, start..<cursor.end)
            return JSONText(written: writer.array())
        }
    }
}

extension JSONSyntax {
    fileprivate mutating func findManagedFields(
        _ found: inout [Range<Int>], stopsAfterMetadata: Bool
    ) throws(JSONError) {
        guard try kind() == .object else { return try skipValue() }
        guard try enterObject() else { return }
        repeat {
            let key: Range<Int> = try key()
            switch try kind() {
            case .object where cursor.equals(key, #""metadata""#):
                if let range = try skipObject(finding: #""managedFields""#) { found.append(range) }
                if stopsAfterMetadata { return }
            case .array where cursor.equals(key, #""items""#):
                try array { (item, _) throws(JSONError) in try item.findManagedFields(&found, stopsAfterMetadata: false)
                }
            default: try skipValue()
            }
        } while try nextMember()
    }

    /// Moves past an object. Returns the range of a member, with one adjacent comma if there are other members.
    private mutating func skipObject(finding quotedName: StaticString) throws(JSONError) -> Range<Int>? {
        var found: Range<Int>?
        var previousEnd: Int?
        var hasMore: Bool = try enterObject()
        while hasMore {
            let key: Range<Int> = try key()
            try skipValue()
            let end: Int = cursor.position
            hasMore = try nextMember()
            if cursor.equals(key, quotedName) {
                found = hasMore ? key.lowerBound..<cursor.position : (previousEnd ?? key.lowerBound)..<end
            }
            previousEnd = end
        }
        return found
    }
}
