/// CPU in thousandths of a core and memory in bytes, in the order of the rows of nodes.
public typealias UsedAmounts = SIMD2<Double>

/// One response of the metrics API.
public struct UsageSample: Equatable, Sendable {
    public var pods: [PodName: UsedAmounts] = [:]
    /// By the name of the node. Includes its pods.
    public var nodes: [String: UsedAmounts] = [:]

    public init() {}

    public var isEmpty: Bool { pods.isEmpty && nodes.isEmpty }
}

/// What pods and nodes really use, as far as it is measured.
public struct ClusterUsage: Equatable, Sendable {
    /// A sample that comes so long after the last one counts half.
    private static let halfLife: Duration = .seconds(45)

    public var pods: [PodName: UsedAmounts] = [:]
    /// By the name of the node: what it uses beyond its pods.
    var overhead: [String: UsedAmounts] = [:]

    public init() {}

    /// - Parameter node: Returns the name of a pod's node.
    init(_ sample: UsageSample, node: (PodName) -> String?) {
        pods = sample.pods
        overhead = sample.nodes
        guard !overhead.isEmpty else { return }
        for (pod, amounts) in pods {
            if let name = node(pod) { overhead[name]? -= amounts }
        }
        overhead = overhead.mapValues { pointwiseMax($0, .zero) }
    }

    var isEmpty: Bool { pods.isEmpty && overhead.isEmpty }

    /// Averages with earlier values. What has none counts in full.
    mutating func smooth(with earlier: ClusterUsage, age: Duration) {
        let kept: Double = Self.halfLife / (Self.halfLife + age)
        func average<Key>(_ new: inout [Key: UsedAmounts], _ old: [Key: UsedAmounts]) {
            for (key, before) in old {
                guard let index = new.index(forKey: key) else { continue }
                let amounts: UsedAmounts = new.values[index]
                new.values[index] = amounts + kept * (before - amounts)
            }
        }
        average(&pods, earlier.pods)
        average(&overhead, earlier.overhead)
    }
}

extension ClusterContents {
    /// Replaces the usage with one sample.
    public mutating func setUsage(_ sample: UsageSample) {
        var nodes: [PodName: String] = [:]
        if !sample.nodes.isEmpty { for pod in pods { nodes[pod.name] = pod.nodeName } }
        usage = ClusterUsage(sample) { nodes[$0] }
    }
}

extension ResourceAmounts {
    public var cpuAndMemory: UsedAmounts { UsedAmounts(Double(milliCPU), Double(memoryBytes)) }
}
