internal import CSchedulerABI

/// The devices of all nodes, as strategies see them. Only nodes whose devices have changed are read again.
@safe final class DeviceInput {
    let driverCount: Int
    /// One element for each node, and one more.
    private let firstOfNode: Column<UInt32>
    private let driver: Column<Int32>
    private let free: Column<Int32>
    private let names: CStrings
    private let description: CArray<martlet_devices>
    private var position: DeviceChanges.Position
    /// Position in ``NodeTable/descriptionChanges``.
    private var describedUpTo: UInt64
    private let slotCount: Int

    init(_ devices: DeviceTable, _ changes: DeviceChanges, _ table: borrowing NodeTable) {
        var listed: [DeviceTable.ListedDevice] = []
        firstOfNode = Column(count: table.stride + 1)
        for node in 0..<table.slotCount {
            if let info = table.nodes[node] { listed += devices.listedDevices(on: info.description) }
            firstOfNode[node + 1] = UInt32(listed.count)
        }
        driver = Column(count: listed.count)
        free = Column(count: listed.count)
        for (index, device) in listed.enumerated() {
            driver[index] = Int32(device.driver)
            free[index] = device.free
        }
        driverCount = devices.drivers.count
        names = CStrings(devices.drivers)
        position = DeviceChanges.Position(changes, table)
        describedUpTo = table.descriptionChanges.position
        slotCount = table.slotCount
        unsafe description = CArray([
            martlet_devices(
                size: UInt32(MemoryLayout<martlet_devices>.size), driver_count: UInt32(driverCount),
                driver_names: names.base, first_of_node: firstOfNode.base, driver: driver.base, free: free.base)
        ])
    }

    /// nil if no node has a device.
    @unsafe var base: UnsafePointer<martlet_devices>? { unsafe free.count == 0 ? nil : description.base }

    /// Applies the changes since the last call. Returns false if the input must be built again.
    func update(_ devices: DeviceTable, _ changes: DeviceChanges, _ table: borrowing NodeTable) -> Bool {
        guard devices.drivers.count == driverCount, var nodes = changes.nodes(since: position),
            let described = table.descriptionChanges.positions(since: describedUpTo)
        else { return false }
        for change in described { nodes.append(table.descriptionChanges[change]) }
        for node in Set(nodes) {
            guard node < slotCount else { return false }
            let listed = table.nodes[node].map { devices.listedDevices(on: $0.description) } ?? []
            let indices = self.indices(on: node)
            guard listed.count == indices.count else { return false }
            for (index, device) in zip(indices, listed) {
                driver[index] = Int32(device.driver)
                free[index] = device.free
            }
        }
        position = DeviceChanges.Position(changes, table)
        describedUpTo = table.descriptionChanges.position
        return true
    }

    /// Calls `body` with the driver of each device of a node, and the fraction that is in use.
    func forEachDevice(on node: Int, _ body: (_ driver: Int, _ used: Double) -> Void) {
        for index in indices(on: node) {
            body(Int(driver[index]), 1 - Double(free[index]) / Double(MARTLET_DEVICE_WHOLE))
        }
    }

    private func indices(on node: Int) -> Range<Int> { Int(firstOfNode[node])..<Int(firstOfNode[node + 1]) }
}
