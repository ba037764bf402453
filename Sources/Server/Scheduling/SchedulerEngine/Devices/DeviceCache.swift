import Caching

/// Whether the nodes have devices for one ``DeviceDemand``. A node is evaluated when a pod could run there otherwise,
/// and again after its devices have changed.
final class DeviceCache {
    /// ``FilterStatus`` for each node; ``unknown`` for those that must be evaluated.
    private let statuses: Column<UInt8>
    private static let unknown = UInt8.max
    /// The scores of nodes with devices; nil if all are equal.
    let preferences: Column<Int32>?
    /// What the pod would get on each node; nil if no strategy reads that.
    let shares: DeviceShares?
    /// Why the last evaluation failed. The pod is then not placed at all.
    private(set) var failure: DeviceFailure?

    let demand: DeviceDemand
    /// Since the devices or nodes last changed.
    private var work = DeviceWork()
    private let shape: Int
    private var position = DeviceChanges.Position()

    fileprivate init(_ demand: DeviceDemand, drivers: Int, _ table: borrowing NodeTable) {
        shares = drivers > 0 ? DeviceShares(drivers: drivers, stride: table.stride) : nil
        self.demand = demand
        shape = table.shape
        statuses = Column(count: table.stride)
        statuses.fill(with: Self.unknown)
        preferences = demand.isPrioritized ? Column(count: table.stride) : nil
    }

    fileprivate func fits(drivers: Int, _ table: borrowing NodeTable) -> Bool {
        shape == table.shape && shares?.drivers ?? 0 == drivers
    }

    fileprivate func synchronize(_ changes: DeviceChanges, _ table: borrowing NodeTable) {
        let current = DeviceChanges.Position(changes, table)
        guard current != position else { return }
        failure = nil
        work = DeviceWork()
        if let devices = changes.nodes(since: position),
            let nodes = table.descriptionChanges.positions(since: position.ofNodes)
        {
            for node in devices { statuses[node] = Self.unknown }
            for number in nodes { statuses[table.descriptionChanges[number]] = Self.unknown }
        } else {
            statuses.fill(with: Self.unknown)
        }
        position = current
    }

    func status(of node: Int, _ devices: borrowing DeviceTable, _ table: borrowing NodeTable) -> FilterStatus {
        if let known = FilterStatus(rawValue: statuses[node]) { return known }
        guard let description = table.nodes[node]?.description else { return .absent }
        let result = devices.evaluate(demand, on: description, work: &work)
        work.endNode()
        // The next attempt has a new limit, and continues with this node.
        if result.failure == nil || !work.isExceeded { statuses[node] = result.status.rawValue }
        preferences?[node] = result.preference
        shares?.set(devices.portions(of: result.allocations), on: node)
        failure = failure ?? result.failure
        return result.status
    }

    /// Replaces the codes of feasible nodes without devices.
    func apply(to codes: Column<UInt8>, _ devices: borrowing DeviceTable, _ table: borrowing NodeTable) {
        for node in 0..<table.slotCount where codes[node] == FilterStatus.feasible.rawValue {
            // What is wrong with a claim is wrong on all nodes, and may take long to find out.
            if failure != nil, statuses[node] == Self.unknown {
                codes[node] = FilterStatus.deviceFailure.rawValue
            } else {
                codes[node] = status(of: node, devices, table).rawValue
            }
        }
    }
}

/// The nodes whose devices have changed.
struct DeviceChanges {
    struct Position: Equatable {
        fileprivate var ofDevices: UInt64 = 0
        fileprivate var ofNodes: UInt64 = 0
        fileprivate var generation: UInt64 = 0

        init() {}

        init(_ changes: DeviceChanges, _ table: borrowing NodeTable) {
            (ofDevices, generation) = (changes.log.position, changes.generation)
            ofNodes = table.descriptionChanges.position
        }
    }

    private var log = ChangeLog()
    /// Increases when all nodes are affected.
    private var generation: UInt64 = 1

    /// Increases with each change.
    var version: UInt64 { log.position &+ generation }

    mutating func record(_ change: DeviceTable.Change, _ table: borrowing NodeTable) {
        switch change {
        case .none: break
        case .nodes(let names): for name in names { if let node = table.indexByName[name] { log.append(node) } }
        case .all: generation += 1
        }
    }

    /// Returns nil if all nodes must be evaluated.
    func nodes(since position: Position) -> [Int]? {
        guard position.generation == generation else { return nil }
        return log.positions(since: position.ofDevices)?.map { log[$0] }
    }
}

/// The caches of recently used demands.
struct DeviceCaches {
    private static let cachesMax: Int = 256

    private var byDemand: BoundedCache<DeviceDemand, DeviceCache> = BoundedCache(bytesMax: 32 << 20)

    /// Returns the cache of a demand, in which changed nodes are marked.
    ///
    /// - Parameter drivers: Number of drivers for which ``DeviceCache/shares`` are needed.
    mutating func current(
        for demand: DeviceDemand, drivers: Int, _ changes: DeviceChanges, _ table: borrowing NodeTable
    ) -> DeviceCache {
        let cache =
            byDemand.value(for: demand).flatMap { $0.fits(drivers: drivers, table) ? $0 : nil }
            ?? make(demand, drivers: drivers, table)
        cache.synchronize(changes, table)
        return cache
    }

    private mutating func make(_ demand: DeviceDemand, drivers: Int, _ table: borrowing NodeTable) -> DeviceCache {
        let cache = DeviceCache(demand, drivers: drivers, table)
        byDemand.insert(cache, for: demand, bytes: demand.byteCount, countMax: Self.cachesMax)
        return cache
    }
}
