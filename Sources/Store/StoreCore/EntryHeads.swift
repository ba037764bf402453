/// What the index knows of the entries in a range. Reading the same from the log would map a page for each.
package struct EntryHeads: Sendable {
    private var keys: [UInt8] = []
    private var heads: [(key: Range<Int>, revision: Revision, logBytes: Int)] = []

    mutating func append(_ leaf: borrowing KeyLeaf, _ entry: Int, _ revision: Revision, _ extent: Extent) {
        let start: Int = keys.count
        leaf.appendKey(of: entry, to: &keys)
        heads.append((start..<keys.count, revision, extent.bytes))
    }

    /// Lends the key of an entry, with its revision and its size in the log.
    package func withHead<Result>(at index: Int, _ body: (RawSpan, Revision, Int) -> Result) -> Result {
        let head = heads[index]
        return body(keys.raw.slice(head.key.lowerBound, head.key.count), head.revision, head.logBytes)
    }
}
