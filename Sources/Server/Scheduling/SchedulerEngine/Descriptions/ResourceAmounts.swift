@_exported public import Saturating

/// An amount of an extended resource, such as `example.com/gpu` or hugepages.
public struct ExtendedAmount: Hashable, Sendable {
    public var name: String
    public var amount: SaturatingInt

    public init(_ name: String, _ amount: SaturatingInt) {
        self.name = name
        self.amount = amount
    }
}

/// The resources of a node, or the requests of a pod, in whole units. Those of nodes and pods are never negative.
public struct ResourceAmounts: Hashable, Sendable {
    public var milliCPU: SaturatingInt
    public var memoryBytes: SaturatingInt
    public var ephemeralStorageBytes: SaturatingInt
    /// Number of pods; for nodes only.
    public var pods: SaturatingInt
    /// Sorted by name, each name once.
    public private(set) var extended: [ExtendedAmount]

    public init(
        milliCPU: SaturatingInt = 0, memoryBytes: SaturatingInt = 0, ephemeralStorageBytes: SaturatingInt = 0,
        pods: SaturatingInt = 0, extended: [ExtendedAmount] = []
    ) {
        self.milliCPU = milliCPU
        self.memoryBytes = memoryBytes
        self.ephemeralStorageBytes = ephemeralStorageBytes
        self.pods = pods
        self.extended = []
        for resource in extended { self[resource.name] = resource.amount }
    }

    /// The amount of an extended resource. Setting it adds the name if it is new.
    public subscript(name: String) -> SaturatingInt {
        get {
            let index = extended.lowerBound { $0.name < name }
            return index < extended.count && extended[index].name == name ? extended[index].amount : 0
        }
        set {
            let index = extended.lowerBound { $0.name < name }
            if index < extended.count, extended[index].name == name {
                extended[index].amount = newValue
            } else {
                extended.insert(ExtendedAmount(name, newValue), at: index)
            }
        }
    }

    public mutating func add(_ other: ResourceAmounts) { combine(with: other, by: +) }

    /// Subtracts other amounts. The result may be negative.
    public mutating func subtract(_ other: ResourceAmounts) { combine(with: other, by: -) }

    /// Raises each amount to at least that of `other`.
    public mutating func raise(to other: ResourceAmounts) { combine(with: other, by: max) }

    private mutating func combine(
        with other: ResourceAmounts, by merge: (SaturatingInt, SaturatingInt) -> SaturatingInt
    ) {
        milliCPU = merge(milliCPU, other.milliCPU)
        memoryBytes = merge(memoryBytes, other.memoryBytes)
        ephemeralStorageBytes = merge(ephemeralStorageBytes, other.ephemeralStorageBytes)
        pods = merge(pods, other.pods)
        for resource in other.extended {
            self[resource.name] = merge(self[resource.name], resource.amount)
        }
    }
}
