/// The kind and the names of a JSON object, read without the rest of it.
public struct JSONIdentity: Equatable, Sendable {
    /// Empty if absent, as all others.
    public private(set) var apiVersion = ""
    public private(set) var kind = ""
    public private(set) var namespace = ""
    public private(set) var name = ""

    /// Stops after these fields, which are usually the first: what follows is not checked.
    ///
    /// - Throws: ``JSONError`` if the bytes up to there are not valid, or not an object.
    public init(_ bytes: RawSpan) throws(JSONError) {
        self = try bytes.withCursor { (cursor) throws(JSONError) in try JSONIdentity(cursor) }
    }

    private init(_ cursor: ByteCursor) throws(JSONError) {
        var syntax = JSONSyntax(cursor)
        guard try syntax.kind() == .object else {
            throw .mismatch("the value is not an object", offset: syntax.cursor.position)
        }
        guard try syntax.enterObject() else { return }
        var hasMetadata = false
        repeat {
            let key = try syntax.key()
            if syntax.cursor.equals(key, "\"apiVersion\"") {
                apiVersion = try Self.text(&syntax)
            } else if syntax.cursor.equals(key, "\"kind\"") {
                kind = try Self.text(&syntax)
            } else if syntax.cursor.equals(key, "\"metadata\""), try syntax.kind() == .object {
                try readMetadata(&syntax)
                hasMetadata = true
            } else {
                try syntax.skipValue()
            }
            if hasMetadata, !apiVersion.isEmpty, !kind.isEmpty { return }
        } while try syntax.nextMember()
        try syntax.end()
    }

    private mutating func readMetadata(_ syntax: inout JSONSyntax) throws(JSONError) {
        guard try syntax.enterObject() else { return }
        repeat {
            let key = try syntax.key()
            if syntax.cursor.equals(key, "\"name\"") {
                name = try Self.text(&syntax)
            } else if syntax.cursor.equals(key, "\"namespace\"") {
                namespace = try Self.text(&syntax)
            } else {
                try syntax.skipValue()
            }
        } while try syntax.nextMember()
    }

    /// Moves past a value, and returns it if it is a string.
    private static func text(_ syntax: inout JSONSyntax) throws(JSONError) -> String {
        guard try syntax.kind() == .string else {
            try syntax.skipValue()
            return ""
        }
        return syntax.text(try syntax.string())
    }
}
