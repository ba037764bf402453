extension MessageSplitter {
    /// Describes the messages at the beginning of `input` and the error that ends them, for tests that compare ways of
    /// reading the same bytes. The result doesn't depend on `pieceBytes`, the number of bytes that arrive at a time.
    package static func describeMessages(in input: [UInt8], pieceBytes: Int) -> [String] {
        var splitter = MessageSplitter(messageBytesMax: 4096)
        var described: [String] = []
        for start in stride(from: 0, to: input.count, by: pieceBytes) {
            splitter.append(Array(input[start..<min(input.count, start + pieceBytes)]))
            do throws(GRPCStatus) {
                while let frame = try splitter.next() { described.append("\(frame)") }
            } catch {
                return described + [error.message]
            }
        }
        return described
    }
}
