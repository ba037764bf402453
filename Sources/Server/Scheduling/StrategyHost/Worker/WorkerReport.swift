internal import SchedulerEngine

/// What the process of a strategy returns besides scores. Written as lines of text.
struct WorkerReport: Equatable {
    /// Largest number of lines for the log in one report.
    static let linesMax = 32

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
        var weights: ScoreWeights?
        var labelKeys = LabelKeys()
    }

    var facts: Facts?
    /// Why the strategy is not used.
    var refusal: String?
    var log: [Line] = []
    var counters: [String: UInt64] = [:]

    init() {}

    var text: String {
        var lines: [String] = []
        if let facts {
            lines.append("strategy \(facts.version) \(facts.sha256) \(facts.reads) \(facts.narrows)")
            lines.append("functions \(facts.orders) \(facts.scoresDevices)")
            lines += facts.labelKeys.ofNodes.map { "node-label \($0)" }
            lines += facts.labelKeys.ofPods.map { "pod-label \($0)" }
            if let weights = facts.weights {
                lines.append("weights \(weights.numbers.map(String.init).joined(separator: " "))")
            }
        }
        if let refusal { lines.append("refused \(Self.onOneLine(refusal))") }
        lines += log.prefix(Self.linesMax).map { "log \($0.level.rawValue) \(Self.onOneLine($0.text))" }
        lines += counters.sorted { $0.key < $1.key }.map { "count \($0.key) \($0.value)" }
        return lines.joined(separator: "\n")
    }

    /// Reads what ``text`` wrote. Ignores other lines, because the strategy may have overwritten them.
    init(_ text: String) {
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ", maxSplits: 1).map(String.init)
            guard words.count == 2 else { continue }
            let parts = words[1].split(separator: " ").map(String.init)
            switch words[0] {
            case "strategy" where parts.count == 4:
                facts = Facts(
                    version: parts[0], sha256: parts[1], reads: UInt64(parts[2]) ?? 0, narrows: parts[3] == "true")
            case "functions" where parts.count == 2:
                facts?.orders = parts[0] == "true"
                facts?.scoresDevices = parts[1] == "true"
            case "node-label": facts?.labelKeys.ofNodes.append(words[1])
            case "pod-label": facts?.labelKeys.ofPods.append(words[1])
            case "weights": facts?.weights = ScoreWeights(numbers: parts.compactMap { Int32($0) })
            case "refused": refusal = words[1]
            case "log":
                guard let level = parts.first.flatMap({ Int32($0) }).flatMap(HostServices.Level.init) else { continue }
                log.append(
                    Line(level: level, text: words[1].split(separator: " ", maxSplits: 1).last.map(String.init) ?? ""))
            case "count" where parts.count == 2: counters[parts[0]] = UInt64(parts[1])
            default: continue
            }
        }
    }

    private static func onOneLine(_ text: String) -> String {
        String(text.map { $0.isNewline ? " " : $0 })
    }
}

extension ScoreWeights {
    fileprivate var numbers: [Int32] {
        [leastAllocated, balancedAllocation, podTopologySpread, interPodAffinity, nodeAffinity, taintToleration]
    }

    /// Returns nil unless there are as many numbers as the interface has weights.
    fileprivate init?(numbers: [Int32]) {
        self.init()
        guard numbers.count == self.numbers.count else { return nil }
        (leastAllocated, balancedAllocation, podTopologySpread) = (numbers[0], numbers[1], numbers[2])
        (interPodAffinity, nodeAffinity, taintToleration) = (numbers[3], numbers[4], numbers[5])
        imageLocality = 0
    }
}
