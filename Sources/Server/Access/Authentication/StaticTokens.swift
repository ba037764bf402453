/// The bearer tokens of `--token-auth-file`.
///
/// The file has a line `token,user,uid,"group1,group2"` for each token. The groups are optional. A quote within quotes
/// is doubled, as in any CSV.
public struct StaticTokens: Sendable {
    /// An error in a token file, with its line, from 1.
    public struct FileError: Error, Hashable, Sendable, CustomStringConvertible {
        public enum Fault: Hashable, Sendable {
            case tooFewColumns(found: Int)
            case openQuote
            case strayQuote
            case notUTF8
        }
        public let line: Int
        public let fault: Fault

        public var description: String {
            let what =
                switch fault {
                case .tooFewColumns(let found):
                    "at least 3 columns (token, user name, user uid) are needed, found \(found)"
                case .openQuote: "a quoted column does not end"
                case .strayQuote: "a quote stands within a column that is not quoted"
                case .notUTF8: "the line is not UTF-8"
                }
            return "token file, line \(line): \(what)"
        }
    }

    private struct Entry: Sendable {
        let token: String
        let user: UserInfo
    }

    /// By the token's hash, which is seeded at random for each process.
    private var entries: [Int: [Entry]] = [:]
    /// Longer tokens, such as those of service accounts, are not hashed. The minimum hides the length of usual tokens.
    private var tokenBytesMax: Int = 512

    /// What the file has without an effect.
    public private(set) var ignored: [(line: Int, message: String)] = []

    public init() {}

    /// Reads a token file. If several lines have the same token, the last one is used.
    public init(csv: [UInt8]) throws(FileError) {
        var reader = CSVReader(Array(csv.trimmingPrefix("\u{FEFF}".utf8)))
        while let record = try reader.next() {
            guard record.columns.count >= 3 else {
                throw FileError(
                    line: record.line, fault: .tooFewColumns(found: record.columns.count))
            }
            let groups =
                record.columns.count > 3
                ? record.columns[3].split(separator: ",").map(String.init) : []
            if record.columns.dropFirst(4).contains(where: { !$0.isEmpty }) {
                ignored.append((record.line, "columns after the fourth are not read: put the groups between quotes"))
            }
            if record.columns[0].isEmpty {
                ignored.append((record.line, "the token is empty, so the line is not used"))
            }
            if (record.columns.prefix(3) + groups).contains(where: { $0.hasPrefix(" ") || $0.hasSuffix(" ") }) {
                ignored.append((record.line, "a space at the edge of a column counts as a part of its value"))
            }
            if user(of: record.columns[0]) != nil {
                ignored.append((record.line, "an earlier line has the same token, and is not used"))
            }
            add(
                record.columns[0],
                UserInfo(name: record.columns[1], uid: record.columns[2], groups: groups))
        }
    }

    public var isEmpty: Bool { entries.isEmpty }

    /// Adds a token of `user`. An empty token is ignored.
    public mutating func add(_ token: String, _ user: UserInfo) {
        guard !token.isEmpty else { return }
        tokenBytesMax = max(tokenBytesMax, token.utf8.count)
        var bucket = entries[token.hashValue] ?? []
        bucket.removeAll { $0.token == token }
        bucket.append(Entry(token: token, user: user.authenticated))
        entries[token.hashValue] = bucket
    }

    /// Returns the user of a token. The duration does not depend on the content of the stored tokens.
    public func user(of token: String) -> UserInfo? {
        guard token.utf8.count <= tokenBytesMax else { return nil }
        return entries[token.hashValue]?.first { $0.token.equalsInConstantTime(token) }?.user
    }
}

extension String {
    /// Compares all bytes, so that the duration does not depend on the position of the first difference.
    func equalsInConstantTime(_ other: String) -> Bool {
        guard utf8.count == other.utf8.count else { return false }
        var mine: String = self
        var other: String = other
        var difference: UInt8 = 0
        mine.withUTF8 { mine in
            other.withUTF8 { other in
                for index in 0..<mine.count { difference |= unsafe mine[index] ^ other[index] }
            }
        }
        return difference == 0
    }
}
