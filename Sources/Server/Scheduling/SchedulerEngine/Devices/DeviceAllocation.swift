/// The devices of one claim.
public struct DeviceAllocation: Hashable, Sendable {
    public struct Device: Hashable, Sendable {
        /// `gpu`, or `gpu/large` for one of several choices.
        public var request: String
        public var id: DeviceID
        /// Whether others may use it, too. It then counts as free.
        public var isAdmin = false
        /// What the claim gets of a device that several claims share; nil if it has the device for itself.
        public var share: [String: DeviceAmount]?
        public var bindingConditions: [String] = []
        public var bindingFailureConditions: [String] = []

        public init(request: String, _ id: DeviceID) { (self.request, self.id) = (request, id) }
    }

    public var devices: [Device]
    /// The nodes that reach all its devices: one of the terms must match; nil for all nodes.
    public var nodes: [NodeSelectorTerm]?

    public init(devices: [Device], nodes: [NodeSelectorTerm]?) { (self.devices, self.nodes) = (devices, nodes) }
}

/// What is allocated of the devices.
struct DeviceUsage {
    private struct Use {
        /// Claims that have the device for themselves. More than one only after a fault.
        var owners = 0
        var sharers = 0
        var consumed: [String: DeviceAmount] = [:]
    }

    private var uses: [DeviceID: Use] = [:]

    /// Whether a claim has the device for itself.
    func isOwned(_ id: DeviceID) -> Bool { uses[id].map { $0.owners > 0 } ?? false }

    func isAllocated(_ id: DeviceID) -> Bool { uses[id] != nil }

    /// What the claims that share the device have of its capacity; nil if no claim shares it.
    func consumed(_ id: DeviceID) -> [String: DeviceAmount]? { uses[id].flatMap { $0.sharers > 0 ? $0.consumed : nil } }

    mutating func add(_ allocation: DeviceAllocation) {
        for device in allocation.devices where !device.isAdmin {
            guard let share = device.share else {
                uses[device.id, default: Use()].owners += 1
                continue
            }
            uses[device.id, default: Use()].sharers += 1
            for (name, amount) in share { uses[device.id]?.consumed[name, default: DeviceAmount(0)] += amount }
        }
    }

    mutating func remove(_ allocation: DeviceAllocation) {
        for device in allocation.devices where !device.isAdmin {
            guard var use = uses[device.id] else { continue }
            if let share = device.share {
                use.sharers -= 1
                for (name, amount) in share { use.consumed[name]? -= amount }
            } else {
                use.owners -= 1
            }
            uses[device.id] = use.owners == 0 && use.sharers == 0 ? nil : use
        }
    }
}
