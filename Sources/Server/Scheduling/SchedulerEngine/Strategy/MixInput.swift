internal import CSchedulerABI

/// A summary of the nodes and their pods at one moment, as strategies see it.
@safe final class MixInput {
    /// Largest number of shapes with extended resources or devices, and of those without.
    private static let shapesMax = 64
    /// The mix is outdated when one of so many pods has changed. That makes its cost per change constant.
    private static let changedPart: UInt64 = 16

    private struct Shape: Hashable {
        var requests: [Double]
        var deviceCounts: [Int32]

        var isExtended: Bool { requests[(NodeTable.podsRow + 1)...].contains { $0 > 0 } }

        /// Any order that is the same in each run.
        func precedes(_ other: Shape) -> Bool {
            requests == other.requests
                ? deviceCounts.lexicographicallyPrecedes(other.deviceCounts)
                : requests.lexicographicallyPrecedes(other.requests)
        }
    }

    /// By row: allocatable, largest and requested.
    private let totals: [CArray<Double>]
    private let pods: CArray<Int32>
    private let requests: CArray<Double>
    private let deviceCounts: CArray<Int32>
    private let description: CArray<martlet_mix>
    private let rowCount: Int
    private let tableShape: Int
    /// The position in ``NodeTable/changes`` from which it is outdated.
    private let expiry: UInt64

    /// - Parameter listed: nil if the strategy does not read devices.
    init(_ table: borrowing NodeTable, _ devices: DeviceTable, _ listed: DeviceInput?) {
        rowCount = table.rowCount + (listed?.driverCount ?? 0)
        tableShape = table.shape
        let podCount = table.podsByClass.reduce(0) { $0 + $1.pods.count }
        expiry = table.changes.position + 1 + UInt64(podCount) / Self.changedPart
        let all = Self.shapes(table, devices, rowCount: rowCount).sorted {
            $0.value != $1.value ? $0.value > $1.value : $0.key.precedes($1.key)
        }
        let shapes =
            all.filter(\.key.isExtended).prefix(Self.shapesMax)
            + all.filter { !$0.key.isExtended }.prefix(Self.shapesMax)
        totals = Self.totals(table, listed, rowCount: rowCount).map { CArray($0) }
        pods = CArray(shapes.map { Int32(clamping: $0.value) })
        requests = CArray(shapes.flatMap(\.key.requests))
        deviceCounts = CArray(shapes.flatMap(\.key.deviceCounts))
        unsafe description = CArray([
            martlet_mix(
                size: UInt32(MemoryLayout<martlet_mix>.size), row_count: UInt32(rowCount), allocatable: totals[0].base,
                largest: totals[1].base, requested: totals[2].base, shape_count: UInt32(shapes.count), reserved: 0,
                pods: pods.base, requests: requests.base, device_counts: deviceCounts.base)
        ])
    }

    @unsafe var base: UnsafePointer<martlet_mix> { unsafe description.base }

    func isCurrent(_ table: borrowing NodeTable, _ listed: DeviceInput?) -> Bool {
        table.changes.position < expiry && table.shape == tableShape
            && rowCount == table.rowCount + (listed?.driverCount ?? 0)
    }

    private static func totals(_ table: borrowing NodeTable, _ listed: DeviceInput?, rowCount: Int) -> [[Double]] {
        var allocatable = [Double](repeating: 0, count: rowCount)
        var largest = allocatable
        var requested = allocatable
        var own = allocatable
        let resourceCount = table.rowCount
        for node in 0..<table.slotCount {
            for row in 0..<resourceCount {
                own[row] = Double(max(table.allocatable[row * table.stride + node], 0))
                requested[row] += Double(max(table.requested[row * table.stride + node], 0))
            }
            listed?.forEachDevice(on: node) { driver, used in
                own[resourceCount + driver] += 1
                requested[resourceCount + driver] += used
            }
            for row in 0..<rowCount {
                allocatable[row] += own[row]
                largest[row] = max(largest[row], own[row])
                own[row] = 0
            }
        }
        return [allocatable, largest, requested]
    }

    /// The number of pods of each shape.
    private static func shapes(
        _ table: borrowing NodeTable, _ devices: DeviceTable, rowCount: Int
    ) -> [Shape: Int] {
        let resourceCount = table.rowCount
        let hasDevices = rowCount > resourceCount
        // Claims that the scheduler has made for extended resources, by the UID of their pod.
        var madeClaims: [String: DeviceAllocation] = [:]
        for claim in devices.claims.values where hasDevices && claim.isForResources {
            if let owner = claim.owner { madeClaims[owner] = claim.allocation }
        }
        var shapes: [Shape: Int] = [:]
        for placed in table.podsByClass where placed.podClass.nodeNames == nil {
            var shape = Shape(
                requests: Array(repeating: 0, count: rowCount), deviceCounts: Array(repeating: 0, count: rowCount))
            table.forEachRow(of: placed.podClass.key.requests.exact) { shape.requests[$0] = Double($1) }
            guard hasDevices else {
                shapes[shape, default: 0] += placed.pods.count
                continue
            }
            // The class of a pod on a node does not tell which devices it has.
            var countsByDevices: [[DevicePortion]: Int] = [:]
            for pod in placed.pods {
                var allocations: [DeviceAllocation] = []
                for name in pod.description.claimNames {
                    if let allocation = devices.allocation(of: devices.claims[name]) { allocations.append(allocation) }
                }
                if let made = madeClaims[pod.description.uid] { allocations.append(made) }
                countsByDevices[devices.portions(of: allocations), default: 0] += 1
            }
            for (portions, count) in countsByDevices {
                var withDevices = shape
                for portion in portions {
                    let row = resourceCount + portion.driver
                    withDevices.requests[row] = Double(portion.millionths) / Double(MARTLET_DEVICE_WHOLE)
                    withDevices.deviceCounts[row] = portion.count
                }
                shapes[withDevices, default: 0] += count
            }
        }
        return shapes
    }
}
