internal import Wire

/// A version of semver.org: `1.2.3-rc.1+build`.
public struct SemanticVersion: Hashable, Sendable {
    let major: Int64
    let minor: Int64
    let patch: Int64
    /// The identifiers after the hyphen.
    let prerelease: [String]

    public static func == (one: SemanticVersion, other: SemanticVersion) -> Bool { one.compare(other) == 0 }

    /// - Parameter isTolerant: Whether to accept `v1.2` and `1.02.3` too.
    /// - Throws: An error with the message of blang/semver.
    init(_ text: String, isTolerant: Bool = false) throws(EvaluationError) {
        let text = isTolerant ? Self.normalized(text) : text
        if text.isEmpty { throw EvaluationError("Version string empty") }
        let release = text.prefix { $0 != "-" && $0 != "+" }
        let numbers = release.split(separator: ".", omittingEmptySubsequences: false)
        guard numbers.count == 3 else { throw EvaluationError("No Major.Minor.Patch elements found") }
        major = try Self.number(numbers[0], "major")
        minor = try Self.number(numbers[1], "minor")
        patch = try Self.number(numbers[2], "patch")
        let rest = text[release.endIndex...]
        let (labels, build) = (rest.prefix { $0 != "+" }, rest.drop { $0 != "+" }.dropFirst())
        prerelease =
            labels.isEmpty
            ? []
            : labels.dropFirst().split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        let parts = build.isEmpty ? [] : build.split(separator: ".", omittingEmptySubsequences: false)
        for label in prerelease + parts.map(String.init) {
            let isLabel = label.utf8.allSatisfy { 0x30...0x39 ~= $0 || 0x61...0x7A ~= $0 | 0x20 || $0 == 0x2D }
            if label.isEmpty { throw EvaluationError("Prerelease is empty") }
            if !isLabel { throw EvaluationError("Invalid character(s) found in prerelease \(label.quotedForCEL)") }
        }
        if rest.contains("+"), build.isEmpty { throw EvaluationError("Build meta data is empty") }
        for label in prerelease where Self.isNumber(label) && label.count > 1 && label.hasPrefix("0") {
            throw EvaluationError("Numeric PreRelease version must not contain leading zeroes \(label.quotedForCEL)")
        }
    }

    private static func isNumber(_ text: some StringProtocol) -> Bool {
        !text.isEmpty && text.utf8.allSatisfy { 0x30...0x39 ~= $0 }
    }

    private static func number(_ text: Substring, _ part: String) throws(EvaluationError) -> Int64 {
        guard isNumber(text), let number = Int64(text) else {
            throw EvaluationError("Invalid character(s) found in \(part) number \(String(text).quotedForCEL)")
        }
        if text.count > 1, text.first == "0" {
            throw EvaluationError(
                "\(part.prefix(1).uppercased() + part.dropFirst()) number must not contain leading "
                    + "zeroes \(String(text).quotedForCEL)")
        }
        return number
    }

    private static func normalized(_ text: String) -> String {
        let text = text.hasPrefix("v") ? text.dropFirst() : text[...]
        var parts = text.split(separator: ".", maxSplits: 2, omittingEmptySubsequences: false).map { part in
            guard part.count > 1 else { return String(part) }
            let trimmed = part.drop { $0 == "0" }
            return trimmed.first?.isNumber == true ? String(trimmed) : "0" + trimmed
        }
        guard parts.count < 3 else { return parts.joined(separator: ".") }
        if let last = parts.last, last.contains("+") || last.contains("-") { return parts.joined(separator: ".") }
        while parts.count < 3 { parts.append("0") }
        return parts.joined(separator: ".")
    }

    func compare(_ other: SemanticVersion) -> Int {
        for (one, other) in [(major, other.major), (minor, other.minor), (patch, other.patch)] where one != other {
            return one < other ? -1 : 1
        }
        if prerelease.isEmpty || other.prerelease.isEmpty {
            return prerelease.isEmpty == other.prerelease.isEmpty ? 0 : prerelease.isEmpty ? 1 : -1
        }
        for (one, other) in zip(prerelease, other.prerelease) where one != other {
            switch (Int64(one), Int64(other)) {
            case (let one?, let other?): return one < other ? -1 : 1
            case (_?, nil): return -1
            case (nil, _?): return 1
            case (nil, nil): return one.precedes(other) ? -1 : 1
            }
        }
        let (count, otherCount) = (prerelease.count, other.prerelease.count)
        return count == otherCount ? 0 : count < otherCount ? -1 : 1
    }
}
