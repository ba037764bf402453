/// A value of `MARTLET_SEEDS`, which docs/internals/developing.md describes.
package enum SeedSelection: Equatable, Sendable {
    /// The variable is not set.
    case short
    case all
    /// These replace each test's own seeds.
    case only(ClosedRange<UInt64>)

    /// Returns nil for a malformed text.
    package init?(_ text: String) {
        guard !text.isEmpty, text != "all" else {
            self = text.isEmpty ? .short : .all
            return
        }
        let bounds: [UInt64?] = text.split(separator: "-", omittingEmptySubsequences: false).map {
            $0.hasPrefix("+") ? nil : UInt64($0)
        }
        guard bounds.count <= 2, let first = bounds[0], let last = bounds[bounds.count - 1], first <= last else {
            return nil
        }
        self = .only(first...last)
    }

    package func seeds(all: some Collection<UInt64>, short: some Collection<UInt64>) -> [UInt64] {
        switch self {
        case .short: Array(short)
        case .all: Array(all)
        case .only(let range): Array(range)
        }
    }
}
