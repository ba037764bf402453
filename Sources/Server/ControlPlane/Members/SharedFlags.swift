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
            shared.append(word.quotedForShell)
        }
        return shared.joined(separator: " ")
    }
}

extension String {
    /// The text as one word of a shell command, in quotes if it needs them.
    package var quotedForShell: String {
        let isPlain =
            !isEmpty
            && utf8.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                    UInt8(ascii: "0")...UInt8(ascii: "9"):
                    true
                default: "-_=./:,@%+".utf8.contains(byte)
                }
            }
        return isPlain
            ? self : "'" + split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
    }
}
