import Kubernetes

/// The ports that services can have on all nodes.
public struct NodePortRange: Sendable, Equatable, CustomStringConvertible {
    public private(set) var ports = CoreV1.ServicePort.standardNodePorts

    public static let standard = NodePortRange()

    private init() {}

    /// Parses `30000-32767`, `30000+2767` or a single port; nil for other texts.
    public init?(_ text: String) {
        let ends = text.split(omittingEmptySubsequences: false) { $0 == "-" || $0 == "+" }
            .map { UInt16($0).map(Int.init) }
        guard ends.count <= 2, let first = ends[0], let second = ends[ends.count - 1] else { return nil }
        let last = text.contains("+") ? first + second : second
        // 0 stands for no port in a service.
        guard max(first, 1) <= last, last <= UInt16.max else { return nil }
        ports = max(first, 1)...last
    }

    public var description: String { "\(ports.lowerBound)-\(ports.upperBound)" }

    /// The ports in the order in which they are given to services that name none.
    ///
    /// - Source: calculateRangeOffset in pkg/registry/core/service/portallocator/allocator.go.
    var bands: [ClosedRange<Int>] {
        ServiceRange.bands(of: ports, keeping: ports.count <= 16 ? 0 : min(max(16, ports.count / 32), 128))
    }
}
