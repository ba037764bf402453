import Caching

/// Evaluates the expressions that select devices. They are in CEL, which the engine does not know.
public protocol DeviceSelecting: Sendable {
    /// - Parameters:
    ///   - driver: The domain of attributes that name none.
    ///   - steps: Is increased by the work of the evaluation.
    func selects(
        _ device: DeviceDescription, of driver: String, by expression: String, steps: inout Int
    ) throws(DeviceSelectorError) -> Bool
}

public struct DeviceSelectorError: Error, Hashable {
    public var message: String

    public init(_ message: String) { self.message = message }
}

/// For engines without claims for devices.
public struct NoDeviceSelectors: DeviceSelecting {
    public init() {}

    public func selects(
        _ device: DeviceDescription, of driver: String, by expression: String, steps: inout Int
    ) throws(DeviceSelectorError) -> Bool {
        throw DeviceSelectorError("expressions are not supported here")
    }
}

/// A device of a slice, with the results of the expressions that were evaluated for it.
final class PoolDevice {
    let id: DeviceID
    let description: DeviceDescription
    /// The nodes that reach it.
    let nodes: DeviceNodes
    private var results: BoundedCache<TextKey, Result<Bool, DeviceSelectorError>> = BoundedCache(bytesMax: 256 << 10)
    /// Largest number of results that are kept.
    private static let resultsMax = 64

    init(_ description: DeviceDescription, in slice: ResourceSliceDescription) {
        id = DeviceID(driver: slice.driver, pool: slice.pool, device: description.name)
        self.description = description
        nodes = slice.nodes == .ofDevice ? description.nodes : slice.nodes
    }

    func isSelected(
        by expression: String, _ selectors: any DeviceSelecting, steps: inout Int
    ) throws(DeviceSelectorError) -> Bool {
        steps += 1 + expression.utf8.count / 128
        if let known = results.value(for: TextKey(expression)) { return try known.get() }
        var bytes: Int = expression.byteCount
        let result: Result<Bool, DeviceSelectorError>
        do throws(DeviceSelectorError) {
            result = .success(try selectors.selects(description, of: id.driver, by: expression, steps: &steps))
        } catch {
            result = .failure(error)
            bytes += error.message.byteCount
        }
        results.insert(result, for: TextKey(expression), bytes: bytes, countMax: Self.resultsMax)
        return try result.get()
    }
}

/// A slice with its devices.
final class PoolSlice {
    let name: String
    let description: ResourceSliceDescription
    let devices: [PoolDevice]

    init(_ name: String, _ description: ResourceSliceDescription) {
        (self.name, self.description) = (name, description)
        devices = description.devices.map { PoolDevice($0, in: description) }
    }

    var pool: PoolID { PoolID(driver: description.driver, pool: description.pool) }

    func device(named name: String) -> PoolDevice? { devices.first { $0.id.device == name } }

    /// Whether it has only what devices in other slices share.
    var hasOnlyCounters: Bool { devices.isEmpty && !description.counterSets.isEmpty }

    func isReached(by node: NodeDescription) -> Bool {
        if hasOnlyCounters { return false }
        return description.nodes.contains(node)
            || description.nodes == .ofDevice && devices.contains { $0.nodes.contains(node) }
    }
}

struct PoolID: Hashable, Comparable {
    var driver: String
    var pool: String

    static func < (one: PoolID, other: PoolID) -> Bool {
        one.driver != other.driver ? one.driver < other.driver : one.pool < other.pool
    }
}

/// A pool of devices as one node sees it.
struct DevicePool {
    enum State {
        case usable
        /// The driver has not published all slices yet.
        case incomplete
        /// The slices contradict each other.
        case invalid
    }

    let id: PoolID
    private(set) var state = State.usable
    /// Those that the node reaches, in the order in which claims get them.
    private(set) var devices: [PoolDevice] = []
    private(set) var counters: [String: [String: DeviceAmount]] = [:]
    /// All devices of the pool that take from its counters.
    private(set) var consumers: [PoolDevice] = []

    /// - Parameter slices: All slices of the pool.
    /// - Returns: nil if the node reaches none of the newest generation.
    init?(_ id: PoolID, _ slices: [PoolSlice], on node: NodeDescription) {
        self.id = id
        let generation = slices.map(\.description.generation).max()
        let current = slices.filter { $0.description.generation == generation }.sorted { $0.name < $1.name }
        let own = current.filter { $0.isReached(by: node) }
        guard let first = own.first else { return nil }
        guard Int64(current.count) == first.description.poolSlices else {
            state = .incomplete
            return
        }
        guard let counters = Self.counters(of: current), Self.haveDistinctNames(own) else {
            state = .invalid
            return
        }
        self.counters = counters
        consumers = current.flatMap(\.devices).filter { !$0.description.consumption.isEmpty }
        let areKnown = consumers.allSatisfy { device in
            device.description.consumption.allSatisfy { consumed in
                counters[consumed.name].map { set in consumed.counters.keys.allSatisfy { set[$0] != nil } } ?? false
            }
        }
        guard areKnown else {
            state = .invalid
            return
        }
        devices = own.flatMap(\.devices).filter { $0.nodes.contains(node) }
    }

    /// Returns the pool with the devices in the order of their scores, highest first.
    func preferring(_ scores: [DeviceID: Int32]) -> DevicePool {
        var pool = self
        pool.devices.sort { scores[$0.id] ?? .min > scores[$1.id] ?? .min }
        return pool
    }

    /// Claims get devices that can be bound at once before these.
    var hasBindingConditions: Bool { devices.contains { !$0.description.bindingConditions.isEmpty } }

    private static func counters(of slices: [PoolSlice]) -> [String: [String: DeviceAmount]]? {
        var counters: [String: [String: DeviceAmount]] = [:]
        for set in slices.flatMap(\.description.counterSets) {
            guard counters.updateValue(set.counters, forKey: set.name) == nil else { return nil }
        }
        return counters
    }

    private static func haveDistinctNames(_ slices: [PoolSlice]) -> Bool {
        var names: Set<String> = []
        return slices.allSatisfy { $0.devices.allSatisfy { names.insert($0.description.name).inserted } }
    }
}
