/// The flags that all members of a cluster need alike, such as `--encryption-provider-config`.
enum SharedFlags {
    /// Flags that say something about one member only. All take a value.
    private static let ownFlags: Set = [
        "name", "data-dir", "listen", "peer-listen", "initial-cluster", "join", "join-token", "advertise-address",
    ]

    /// Returns those in the arguments of `martlet serve`, as they can be pasted into a shell.
    static func text(of arguments: [String]) -> String {
        var shared: [String] = []
        var isOwnValue = false
        for word in arguments.drop(while: { !$0.hasPrefix("-") }) {
            if isOwnValue {
                isOwnValue = false
                continue
            }
            let name = word.hasPrefix("--") ? word.dropFirst(2).prefix { $0 != "=" } : ""
            guard !ownFlags.contains(String(name)) else {
                isOwnValue = !word.contains("=")
                continue
            }
            shared.append(quoted(word))
        }
        return shared.joined(separator: " ")
    }

    private static func quoted(_ word: String) -> String {
        let isPlain =
            !word.isEmpty
            && word.utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"):
                    true
                default: "-_=./:,@%+".utf8.contains(byte)
                }
            }
        return isPlain
            ? word : "'" + word.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
    }
}
