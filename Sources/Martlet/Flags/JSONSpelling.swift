/// kubectl asks for JSON with `-o json`, and Martlet's commands with `--json`. Both work for all of them.
enum JSONSpelling {
    /// Returns the words with `--json`; nil if they do not have kubectl's spelling.
    static func translated(_ words: [String]) -> [String]? {
        let own: ArraySlice<String> = words.prefix { $0 != "--" }
        for (index, word) in own.enumerated() {
            let hasValue: Bool = ["-ojson", "-o=json", "--output=json"].contains(word)
            guard hasValue || ["-o", "--output"].contains(word) && own[(index + 1)...].starts(with: ["json"]) else {
                continue
            }
            return words[..<index] + ["--json"] + words[(index + (hasValue ? 1 : 2))...]
        }
        return nil
    }
}
