import Foundation

/// A line of `Tests/BulkTests/Cases/prerequisites.txt`, which explains it.
public struct OrderCase: Sendable {
    public struct Write: Sendable {
        public let verb: String
        public let apiVersion: String
        public let kind: String
        public let resource: String
        public let namespace: String
        public let name: String
    }

    public let writes: [Write]
    public let rounds: [Int]
    /// Whether the line introduces the kind of the third write.
    public let isOfKind: Bool

    /// A line with a kind gives two cases: one with creates, and one with deletes.
    public static func all() throws -> [OrderCase] {
        let file = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../BulkTests/Cases/prerequisites.txt")
        var kinds: [String: [String]] = [:]
        var cases: [OrderCase] = []
        for line in try String(contentsOf: file.standardized, encoding: .utf8).split(separator: "\n")
        where !line.hasPrefix("#") {
            let columns = line.split(separator: "|").map { $0.split(separator: " ").map(String.init) }
            let (words, rounds) = (Array(columns[0].dropFirst()), columns[1].compactMap { Int($0) })
            var lists = [words]
            if columns[0][0] == "kind" {
                kinds[words[1]] = words
                lists = ["create", "delete"].map { verb in
                    ["Pod:a:1", "Pod:b:1", "\(words[1]):a:x", "\(words[1]):a:y", "Pod:a:2", "Pod:b:2"]
                        .map { "\(verb):\($0)" }
                }
            }
            for list in lists {
                let writes = list.map { word in
                    let parts = word.components(separatedBy: ":")
                    let kind = kinds[parts[1], default: []]
                    return Write(
                        verb: parts[0], apiVersion: kind[0], kind: kind[1], resource: kind[2], namespace: parts[2],
                        name: parts[3])
                }
                cases.append(OrderCase(writes: writes, rounds: rounds, isOfKind: columns[0][0] == "kind"))
            }
        }
        return cases
    }
}
