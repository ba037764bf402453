import APIErrors

/// Texts in log lines. None has a character that ends a line or that a terminal acts on.
enum LogText {
    /// Returns a message as it is, or quoted if it has other characters than printable ones.
    static func message(_ text: String) -> String { isPrintable(text) ? text : text.quoted }

    /// Returns the value after `name=`, quoted if it could be read as more than one.
    static func value(_ text: String) -> String {
        let isWord = !text.isEmpty && !text.utf8.contains { " \"=".utf8.contains($0) }
        return isWord && isPrintable(text) ? text : text.quoted
    }

    private static func isPrintable(_ text: String) -> Bool {
        if text.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) { return true }
        // Quoting changes only quotes, backslashes and what is not printable.
        let others = text.filter { $0 != "\"" && $0 != "\\" }
        return others.quoted == "\"\(others)\""
    }
}
