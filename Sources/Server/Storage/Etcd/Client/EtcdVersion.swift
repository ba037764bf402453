/// The release of an etcd member.
public struct EtcdVersion: Sendable {
    private let numbers: [Int]

    /// Parses `3.5.13` or `3.6.0-rc.1`.
    public init?(_ text: String) {
        numbers = text.prefix { $0 != "-" }.split(separator: ".").compactMap { Int($0) }
        guard numbers.count == 3 else { return nil }
    }

    /// Whether a requested progress notification never precedes a change that it covers.
    ///
    /// - Source: staging/src/k8s.io/apiserver/pkg/storage/feature/feature_support_checker.go.
    public var hasOrderedProgress: Bool {
        !numbers.lexicographicallyPrecedes(numbers.starts(with: [3, 4]) ? [3, 4, 31] : [3, 5, 13])
    }
}
