/// CPU in thousandths of a core and memory in bytes, in the order of the rows of nodes.
public typealias UsedAmounts = SIMD2<Double>

/// One response of the metrics API.
public struct UsageSample: Equatable, Sendable {
    public var pods: [PodName: UsedAmounts] = [:]
    /// By the name of the node. Includes its pods.
    public var nodes: [String: UsedAmounts] = [:]
    /// When the nodes were measured, in seconds since 1970. Also has those whose values are stale or invalid.
    public var nodeSeconds: [String: Int64] = [:]

    public init() {}

    public var isEmpty: Bool { pods.isEmpty && nodes.isEmpty }
}

/// What pods and nodes really use, as far as it is measured.
///
/// A node's load is its own sample. It is stored as its measured pods and the rest, so that it follows pods that come and go.
public struct ClusterUsage: Equatable, Sendable {
    /// A sample that comes so long after the last one counts half.
    private static let halfLife: Duration = .seconds(45)
    /// A sample above this multiple of a node's allocatable resources is impossible. Its capacity is larger than those.
    private static let plausibleMax: Double = 2
    /// Pods are measured at other moments than their node, and may exceed its sample by this part of its resources.
    private static let disagreementMax: Double = 0.25

    public var pods: [PodName: UsedAmounts] = [:]
    /// By the name of the node: its sample minus its measured pods.
    var overhead: [String: UsedAmounts] = [:]
    /// By the name of the node: the pods without a sample that its own sample includes.
    var podsInOverhead: [String: Set<PodName>] = [:]
    /// Empty if the cluster has no metrics at all.
    var unmeasuredNodes: Set<String> = []

    public init() {}

    /// Takes the samples of a node and its pods, except impossible ones.
    mutating func add(_ node: NodeDescription, with residents: some Sequence<PodDescription>, from sample: UsageSample)
    {
        guard !sample.isEmpty || !sample.nodeSeconds.isEmpty else { return }
        let offered: UsedAmounts = node.allocatable.cpuAndMemory
        func isPossible(_ amounts: UsedAmounts) -> Bool {
            (0..<2).allSatisfy { offered[$0] <= 0 || amounts[$0] <= Self.plausibleMax * offered[$0] }
        }
        var sum: UsedAmounts = .zero
        var others: Set<PodName> = []
        let seconds: Int64 = sample.nodeSeconds[node.name] ?? .max
        for pod in residents {
            if let amounts = sample.pods[pod.name], isPossible(amounts) {
                pods[pod.name] = amounts
                sum += amounts
            } else if let start = pod.startedAtSeconds, start <= seconds {
                others.insert(pod.name)
            }
        }
        let least: UsedAmounts = pointwiseMin(sum, offered) - Self.disagreementMax * offered
        if let own = sample.nodes[node.name], isPossible(own), all(own .>= least) {
            overhead[node.name] = own - sum
            podsInOverhead[node.name] = others
            return
        }
        // A client that may read only the metrics of pods adds those up.
        let isSumKnown: Bool = sample.nodes.isEmpty && sample.nodeSeconds.isEmpty && (others.isEmpty || sum != .zero)
        if !isSumKnown { unmeasuredNodes.insert(node.name) }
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
        // A pod that has got its first sample must not stay in the overhead too.
        let comparable: [String: UsedAmounts] = earlier.overhead.filter {
            earlier.podsInOverhead[$0.key] == podsInOverhead[$0.key]
        }
        average(&overhead, comparable)
    }
}

extension ClusterContents {
    /// Replaces the usage with one sample.
    public mutating func setUsage(_ sample: UsageSample) {
        let residents: [String?: [PodDescription]] = Dictionary(grouping: pods, by: \.nodeName)
        usage = ClusterUsage()
        for node in nodes { usage.add(node, with: residents[node.name] ?? [], from: sample) }
    }
}

extension ResourceAmounts {
    public var cpuAndMemory: UsedAmounts { UsedAmounts(Double(milliCPU), Double(memoryBytes)) }
}
