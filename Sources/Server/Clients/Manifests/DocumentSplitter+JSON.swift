extension DocumentSplitter {
    private enum ScanError: Error {
        case endOfFile
        /// The text is invalid, or is YAML in flow style.
        case notJSON
    }

    /// Returns the object or the array at an offset; nil if its brackets and strings are not those of JSON.
    func jsonDocument(at start: Int) -> Document? {
        let isArray = bytes[start] == UInt8(ascii: "[")
        guard isArray || bytes[start] == UInt8(ascii: "{") else { return nil }
        var document = Document(range: start..<bytes.count, isJSON: true, isArray: isArray)
        do throws(ScanError) {
            let end = try isArray ? endOfItems(at: start, &document) : endOfObject(at: start, &document)
            document.range = start..<end
        } catch {
            guard error == .endOfFile, document.keys.contains(.items) || !document.items.isEmpty else { return nil }
            document.isCutOff = true
        }
        if isArray, let first = document.items.first { document.keys = TopKeys(anywhereIn: first, of: bytes) }
        return document
    }

    private func endOfObject(at start: Int, _ document: inout Document) throws(ScanError) -> Int {
        var position = try token(from: start + 1)
        while bytes[position] != UInt8(ascii: "}") {
            guard bytes[position] == UInt8(ascii: "\"") else { throw .notJSON }
            let key = TopKeys(at: position, in: bytes)
            // The parser reports a repeated key.
            guard document.keys.isDisjoint(with: key) else { throw .notJSON }
            document.keys.formUnion(key)
            position = try token(from: endOfString(at: position))
            guard bytes[position] == UInt8(ascii: ":") else { throw .notJSON }
            position = try token(from: position + 1)
            let isList = key == .items && bytes[position] == UInt8(ascii: "[")
            let end = try isList ? endOfItems(at: position, &document) : endOfValue(at: position)
            position = try element(after: end, closing: "}")
        }
        return position + 1
    }

    private func endOfItems(at start: Int, _ document: inout Document) throws(ScanError) -> Int {
        var position = try token(from: start + 1)
        while bytes[position] != UInt8(ascii: "]") {
            let item = position..<(try endOfValue(at: position))
            guard !document.items.isEmpty || bytes.has("metadata", in: item) else { return try endOfValue(at: start) }
            document.items.append(item)
            position = try element(after: item.upperBound, closing: "]")
        }
        return position + 1
    }

    /// Returns the offset of the next element, or of the closing bracket.
    private func element(after end: Int, closing: Unicode.Scalar) throws(ScanError) -> Int {
        let position = try token(from: end)
        if bytes[position] == UInt8(ascii: ",") { return try token(from: position + 1) }
        guard bytes[position] == UInt8(ascii: closing) else { throw .notJSON }
        return position
    }

    private func token(from start: Int) throws(ScanError) -> Int {
        let position = bytes.skippingSpace(start..<bytes.count)
        guard position < bytes.count else { throw .endOfFile }
        return position
    }

    private func endOfValue(at start: Int) throws(ScanError) -> Int {
        var index = start
        var depth: Int = 0
        let count = bytes.count
        while index < count {
            let byte = bytes[index]
            if byte == 0x22 {  // "
                // Any other string at the top follows a missing comma.
                guard depth > 0 || index == start else { throw .notJSON }
                index = try endOfString(at: index) - 1
            } else if byte == 0x7b || byte == 0x5b {  // { [
                depth += 1
            } else if depth == 0, byte == 0x2c || byte == 0x7d || byte == 0x5d {  // , } ]
                guard index > start else { throw .notJSON }
                return index
            } else if byte == 0x7d || byte == 0x5d {
                depth -= 1
                if depth == 0 { return index + 1 }
            } else if byte == 0x23 || byte == 0x27 || byte == 0x2d && bytes.has("---", at: index) {  // # '
                throw .notJSON
            }
            index += 1
        }
        throw .endOfFile
    }

    private func endOfString(at start: Int) throws(ScanError) -> Int {
        var index = start + 1
        let count = bytes.count
        while index < count {
            let byte = bytes[index]
            if byte == 0x22 { return index + 1 }
            if byte == 0x0a { throw .notJSON }
            index += byte == 0x5c ? 2 : 1
        }
        throw .endOfFile
    }
}
