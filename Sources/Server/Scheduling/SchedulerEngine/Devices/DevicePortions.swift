internal import CSchedulerABI

// Strategies see devices as numbers: a driver, and millionths of a device.

/// What a pod has of the devices of one driver.
struct DevicePortion: Hashable {
    /// Index in ``DeviceTable/drivers``.
    var driver: Int
    var count: Int32 = 0
    /// The sum over these devices.
    var millionths: Int64 = 0
}

/// What a pod would get on each node. Element [driver * stride + node].
final class DeviceShares {
    let drivers: Int
    let counts: Column<Int32>
    /// The average millionths of each device.
    let shares: Column<Int32>
    private let stride: Int

    init(drivers: Int, stride: Int) {
        self.drivers = drivers
        self.stride = stride
        counts = Column(count: drivers * stride)
        shares = Column(count: drivers * stride)
    }

    func set(_ portions: [DevicePortion], on node: Int) {
        for driver in 0..<drivers {
            let portion = portions.first { $0.driver == driver }
            counts[driver * stride + node] = portion?.count ?? 0
            shares[driver * stride + node] = portion.map { Int32($0.millionths / Int64($0.count)) } ?? 0
        }
    }
}

extension DeviceTable {
    /// Largest number of drivers whose devices strategies see.
    static let driversMax = 16

    /// A device of one node.
    struct ListedDevice {
        var id: DeviceID
        /// Index in ``DeviceTable/drivers``.
        var driver: Int
        /// In millionths.
        var free: Int32
    }

    /// The devices that only this node reaches.
    func listedDevices(on node: NodeDescription) -> [ListedDevice] {
        var listed: [ListedDevice] = []
        for pool in pools(of: node) {
            guard let driver = drivers.firstIndex(of: pool.id.driver) else { continue }
            var counters = AvailableCounters(pool, usage)
            for device in pool.devices where device.isLocal {
                listed.append(ListedDevice(id: device.id, driver: driver, free: free(device, &counters)))
            }
        }
        return listed
    }

    private func free(_ device: PoolDevice, _ counters: inout AvailableCounters) -> Int32 {
        if usage.isOwned(device.id) { return 0 }
        if let consumed = usage.consumed(device.id) { return MARTLET_DEVICE_WHOLE - device.millionths(consumed) }
        // Overlapping partitions of the same card may be in use.
        guard counters.take(device) else { return 0 }
        counters.release(device)
        return MARTLET_DEVICE_WHOLE
    }

    /// Sums up the listed devices of allocations, in the order of their drivers.
    func portions(of allocations: [DeviceAllocation]) -> [DevicePortion] {
        var portions: [DevicePortion] = []
        for allocated in allocations.lazy.flatMap(\.devices) where !allocated.isAdmin {
            guard let driver = drivers.firstIndex(of: allocated.id.driver), let device = device(allocated.id),
                device.isLocal
            else { continue }
            let index = portions.firstIndex { $0.driver >= driver } ?? portions.count
            if index == portions.count || portions[index].driver != driver {
                portions.insert(DevicePortion(driver: driver), at: index)
            }
            portions[index].count += 1
            portions[index].millionths += Int64(allocated.share.map(device.millionths) ?? MARTLET_DEVICE_WHOLE)
        }
        return portions
    }
}

extension PoolDevice {
    fileprivate var isLocal: Bool {
        if case .named = nodes { true } else { false }
    }

    /// The largest fraction of a capacity that these amounts take.
    fileprivate func millionths(_ amounts: [String: DeviceAmount]) -> Int32 {
        var largest = 0.0
        for (name, amount) in amounts {
            guard let capacity = description.capacity[name]?.amount.billionths, capacity > 0 else { continue }
            largest = max(largest, Double(amount.billionths) / Double(capacity))
        }
        return Int32(min(largest, 1) * Double(MARTLET_DEVICE_WHOLE) + 0.5)
    }
}
