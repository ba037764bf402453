extension HTTP1Parser {
    /// Describes the messages at the beginning of `input` and the error that ends them, for tests that compare ways of
    /// reading the same bytes. The result doesn't depend on `pieceBytes`, the number of bytes that arrive at a time.
    package static func describeRequests(in input: [UInt8], pieceBytes: Int) -> [String] {
        var parser = HTTP1Parser(.requests, headBytesMax: 4096)
        var described: [String] = []
        var body: [UInt8] = []
        var offset = 0
        var end = 0
        while end < input.count {
            end = min(input.count, end + pieceBytes)
            do throws(HTTP1Error) {
                while let event = try parser.next(input.span.extracting(first: end), &offset) {
                    switch event {
                    case .head(let head): described.append("\(head)")
                    case .body(let range): body += input[range]
                    case .end:
                        described.append("\(body)")
                        body = []
                    }
                }
            } catch {
                described.append("\(body) \(error.text)")
                return described
            }
        }
        return described + ["\(body)"]
    }
}
