/// The name of a device, which is unique in the cluster.
public struct DeviceID: Hashable, Sendable {
    public var driver: String
    public var pool: String
    public var device: String

    public init(driver: String, pool: String, device: String) {
        (self.driver, self.pool, self.device) = (driver, pool, device)
    }
}

/// A property of a device.
public enum DeviceAttribute: Hashable, Sendable {
    case int(Int64), bool(Bool), string(String), version(String)
    /// A list of values, or a type of a later version. Selectors can't read it.
    case unsupported
}

/// A taint of a device. Claims that do not tolerate it don't get the device.
public struct DeviceTaint: Hashable, Sendable {
    public var key: String
    public var value: String
    public var effect: String

    public init(_ key: String, _ value: String = "", _ effect: String) {
        (self.key, self.value, self.effect) = (key, value, effect)
    }

    var preventsAllocation: Bool { effect == "NoSchedule" || effect == "NoExecute" }
}

public struct DeviceToleration: Hashable, Sendable {
    /// Empty for any key.
    public var key: String
    /// `Equal` or `Exists`; empty for `Equal`.
    public var `operator`: String
    public var value: String
    /// Empty for any effect.
    public var effect: String

    public init(key: String = "", operator: String = "", value: String = "", effect: String = "") {
        (self.key, self.operator, self.value, self.effect) = (key, `operator`, value, effect)
    }

    func tolerates(_ taint: DeviceTaint) -> Bool {
        guard effect.isEmpty || effect == taint.effect, key.isEmpty || key == taint.key else { return false }
        return switch `operator` {
        case "", "Equal": value == taint.value
        case "Exists": true
        default: false
        }
    }
}

/// The nodes that reach a device.
public enum DeviceNodes: Hashable, Sendable {
    case named(String)
    case all
    case matching([NodeSelectorTerm])
    /// Each device of the slice has its own nodes.
    case ofDevice
    /// A way of selection of a later version.
    case unknown

    func contains(_ node: NodeDescription) -> Bool {
        switch self {
        case .named(let name): name == node.name
        case .all: true
        case .matching(let terms): terms.contains { $0.matches(node) }
        case .ofDevice, .unknown: false
        }
    }
}

/// One device, or a part of one that can be allocated.
public struct DeviceDescription: Hashable, Sendable {
    public var name: String
    public var attributes: [String: DeviceAttribute]
    public var capacity: [String: DeviceCapacity]
    /// What it takes from the pool's counters while it is allocated.
    public var consumption: [DeviceCounterSet] = []
    /// Counts only if those of the slice are ``DeviceNodes/ofDevice``.
    public var nodes = DeviceNodes.unknown
    public var taints: [DeviceTaint] = []
    /// Whether several claims can have it at the same time.
    public var isShareable = false
    /// Whether its claim is tied to the pod's node, although the device is not.
    public var bindsToNode = false
    /// Conditions that the driver sets before the pod is bound.
    public var bindingConditions: [String] = []
    public var bindingFailureConditions: [String] = []

    public init(
        name: String, attributes: [String: DeviceAttribute] = [:], capacity: [String: DeviceCapacity] = [:]
    ) {
        (self.name, self.attributes, self.capacity) = (name, attributes, capacity)
    }
}

/// Amounts that devices of a pool share, such as the memory of a card that can be divided.
public struct DeviceCounterSet: Hashable, Sendable {
    public var name: String
    public var counters: [String: DeviceAmount]

    public init(_ name: String, _ counters: [String: DeviceAmount]) { (self.name, self.counters) = (name, counters) }
}

/// A part of a pool of devices, as a driver publishes it.
public struct ResourceSliceDescription: Hashable, Sendable {
    public var driver: String
    public var pool: String
    /// Slices of an earlier generation are out of date.
    public var generation: Int64
    /// Number of slices that the pool has in this generation.
    public var poolSlices: Int64
    public var nodes: DeviceNodes
    public var devices: [DeviceDescription]
    public var counterSets: [DeviceCounterSet]

    public init(
        driver: String, pool: String, generation: Int64 = 1, poolSlices: Int64 = 1, nodes: DeviceNodes,
        devices: [DeviceDescription] = [], counterSets: [DeviceCounterSet] = []
    ) {
        (self.driver, self.pool, self.generation, self.poolSlices) = (driver, pool, generation, poolSlices)
        (self.nodes, self.devices, self.counterSets) = (nodes, devices, counterSets)
    }
}
