import Synchronization

/// Warnings about a request that is accepted; they become Warning headers of the response.
public final class Warnings: Sendable {
    /// Further warnings are dropped.
    private static let countMax = 100
    private static let charactersMax = 4096
    private static let charactersOfEachMax = 256
    private let texts = Mutex<[String]>([])

    public init() {}

    /// Adds a warning, unless it is there already. Each problem of a YAML document becomes a
    /// warning of its own.
    public func add(_ text: String) {
        let yaml = "yaml: unmarshal errors:\n"
        let lines =
            text.hasPrefix(yaml)
            ? text.dropFirst(yaml.count).split(separator: "\n").map { String(trimmed($0)) } : [text]
        texts.withLock { texts in
            for line in lines where texts.count < Self.countMax && !texts.contains(line) {
                texts.append(String(line.prefix(Self.charactersMax)))
            }
        }
    }

    public var all: [String] { texts.withLock { $0 } }

    /// The warnings as they are sent. If together they are longer than ``charactersMax``, each is
    /// truncated, as in Kubernetes.
    package var shortened: [String] {
        let all = all
        guard all.reduce(0, { $0 + $1.count }) > Self.charactersMax else { return all }
        return all.prefix(Self.charactersMax / Self.charactersOfEachMax)
            .map { String($0.prefix(Self.charactersOfEachMax)) }
    }
}
