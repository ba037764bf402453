internal import CSchedulerABI
internal import SchedulerEngine

/// What the process of a strategy returns besides scores. Written as lines of text.
struct WorkerReport: Equatable {
    /// Largest number of lines for the log in one report.
    static let linesMax = 32
    private static let lineBytesMax = HostServices.lineBytesMax + 16
    /// The sum of all parts must not overflow.
    private static let partScoreMax = 1e15

    struct Line: Equatable {
        var level: HostServices.Level
        var text: String
    }

    /// Properties of the strategy, reported when it is created.
    struct Facts: Equatable {
        var version = ""
        var sha256 = ""
        var reads: UInt64 = 0
        var narrows = false
        var orders = false
        var scoresDevices = false
        var rescores = false
        var explains = false
        var weights: ScoreWeights?
        var labelKeys = LabelKeys()
    }

    var facts: Facts?
    /// Why the strategy is not used.
    var refusal: String?
    /// The explanation of a score.
    var parts: [ScorePart] = []
    var log: [Line] = []
    var counters: [String: UInt64] = [:]

    init() {}

    var text: String {
        var lines: [String] = []
        if let facts {
            lines.append("strategy \(facts.sha256) \(facts.reads) \(facts.narrows)")
            lines.append("version \(Self.onOneLine(facts.version))")
            lines.append("functions \(facts.orders) \(facts.scoresDevices) \(facts.rescores) \(facts.explains)")
            for (list, keys) in facts.labelKeys.lists.enumerated() { lines += keys.map { "key \(list) \($0)" } }
            if let weights = facts.weights {
                lines.append("weights \(weights.numbers.map(String.init).joined(separator: " "))")
            }
        }
        if let refusal { lines.append("refused \(Self.onOneLine(refusal))") }
        lines += parts.map { "part \($0.weight) \($0.raw) \($0.normalized) \(Self.onOneLine($0.name))" }
        lines += log.prefix(Self.linesMax).map { "log \($0.level.rawValue) \(Self.onOneLine($0.text))" }
        lines += counters.sorted { $0.key < $1.key }.map { "count \($0.key) \($0.value)" }
        return lines.joined(separator: "\n")
    }

    /// Reads what ``text`` wrote. The strategy may have overwritten it, so invalid lines are ignored, and all numbers
    /// and lengths are limited.
    init(_ text: String) {
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            let words: [String] = line.prefix(Self.lineBytesMax)
                .split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
                .map { String(decoding: $0, as: UTF8.self) }
            if words.count > 1 { read(words[0], Array(words[1...])) }
        }
    }

    private mutating func read(_ kind: String, _ words: [String]) {
        func text(from first: Int) -> String { words[first...].joined(separator: " ") }
        switch kind {
        case "strategy" where words.count == 3:
            facts = Facts(sha256: words[0], reads: UInt64(words[1]) ?? 0, narrows: words[2] == "true")
        case "version": facts?.version = text(from: 0)
        case "functions" where words.count == 4:
            facts?.orders = words[0] == "true"
            facts?.scoresDevices = words[1] == "true"
            facts?.rescores = words[2] == "true"
            facts?.explains = words[3] == "true"
        case "key" where words.count == 2 && LoadedStrategy.isLabelKey(words[1]):
            guard var lists = facts?.labelKeys.lists, let list = Int(words[0]), lists.indices.contains(list),
                lists[list].count < MARTLET_LABELS_MAX
            else { return }
            lists[list].append(words[1])
            facts?.labelKeys = LabelKeys { lists[$0] }
        case "weights": facts?.weights = ScoreWeights(numbers: words.compactMap { Int32($0) })
        case "refused": refusal = text(from: 0)
        case "part" where words.count > 3 && parts.count < LoadedStrategy.partsMax:
            guard let weight = Int(words[0]), let raw = Int(words[1]), let normalized = Int(words[2]),
                abs(Double(weight) * Double(normalized)) <= Self.partScoreMax
            else { return }
            parts.append(ScorePart(name: text(from: 3), weight: weight, raw: raw, normalized: normalized))
        case "log" where log.count < Self.linesMax:
            guard let level = Int32(words[0]).flatMap(HostServices.Level.init) else { return }
            log.append(Line(level: level, text: text(from: 1)))
        case "count" where words.count == 2 && HostServices.isCounterName(words[0]):
            counters[words[0]] = UInt64(words[1])
        default: return
        }
    }

    private static func onOneLine(_ text: String) -> String {
        String(text.runes.map { $0.isNewline ? " " : $0 })
    }
}

extension ScoreWeights {
    fileprivate var numbers: [Int32] {
        [leastAllocated, balancedAllocation, podTopologySpread, interPodAffinity, nodeAffinity, taintToleration]
    }

    /// Returns nil unless there are as many numbers as the interface has weights, each from 0 to 100.
    fileprivate init?(numbers: [Int32]) {
        self.init()
        guard numbers.count == self.numbers.count, numbers.allSatisfy({ (0...100).contains($0) }) else { return nil }
        (leastAllocated, balancedAllocation, podTopologySpread) = (numbers[0], numbers[1], numbers[2])
        (interPodAffinity, nodeAffinity, taintToleration) = (numbers[3], numbers[4], numbers[5])
        imageLocality = 0
    }
}
