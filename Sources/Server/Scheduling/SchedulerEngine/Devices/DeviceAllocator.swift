/// Finds devices on one node for the claims of a pod.
///
/// Tries all combinations until one satisfies all requests, as Kubernetes does: the devices in the order of their
/// pools, slices and positions, and the choices of a request in the order of the claim.
struct DeviceAllocator {
    enum Result {
        /// The devices for each claim.
        case found([DeviceAllocation])
        case nothing
        /// There might be something in pools whose slices contradict each other.
        case invalidPools
        /// A claim or class is wrong, or the search takes too long.
        case failure(DeviceFailure)
    }

    /// Largest number of devices that a claim can have.
    static let devicesMax = 32
    /// The same for all claims of a pod. The search recurses for each device.
    static let podDevicesMax: Int = 512
    /// Largest number of devices and requests that are tried on a node, where Kubernetes limits the time.
    static let stepsMax = 200_000
    /// After so many steps without a result, counting the remaining devices is cheaper than going on.
    private static let stepsBeforeCount = 256

    private struct Choice {
        let spec: DeviceRequest.Choice
        let classSelectors: [String]
        /// For a request of all devices, those that match.
        var all: [Candidate]?
        var count: Int { all?.count ?? spec.count ?? 0 }
    }

    private struct Candidate {
        var pool: Int
        var device: PoolDevice
    }

    /// A device that is looked for.
    private struct Goal {
        var claim = 0
        var request = 0
        var choice = 0
        /// Number of devices that the request has already.
        var device = 0
    }

    private enum Search {
        case done, impossible
        /// The claim would have more than ``devicesMax``. Fewer devices may do for another choice.
        case tooMany
        case failed(DeviceFailure)
    }

    private let node: String
    private let pools: [DevicePool]
    private let usage: DeviceUsage
    private let selectors: any DeviceSelecting
    private let specs: [DeviceClaimSpec]
    /// By claim, request and choice.
    private var choices: [[[Choice]]] = []
    private var constraints: [ConstrainedDevices]
    private var results: [[(device: PoolDevice, result: DeviceAllocation.Device)]]
    /// The claims of this pod that a device was chosen for.
    private var chosen: [DeviceID: Set<Int>] = [:]
    /// What this pod's claims get of shared devices.
    private var shares: [DeviceID: [[String: DeviceAmount]]] = [:]
    private var counters: [Int: AvailableCounters] = [:]
    private var steps = 0
    private var work = DeviceWork()

    private init(
        _ specs: [DeviceClaimSpec], on node: String, _ pools: [DevicePool], _ usage: DeviceUsage,
        _ selectors: any DeviceSelecting
    ) {
        (self.specs, self.node, self.pools, self.usage, self.selectors) = (specs, node, pools, usage, selectors)
        constraints = specs.map { ConstrainedDevices($0.constraints) }
        results = Array(repeating: [], count: specs.count)
    }

    /// - Parameters:
    ///   - classes: Has all classes of the claims.
    ///   - pools: Those that the node reaches, in the order in which they are tried.
    static func allocate(
        _ specs: [DeviceClaimSpec], on node: String, _ pools: [DevicePool], _ usage: DeviceUsage,
        _ classes: [String: DeviceClassDescription], _ selectors: any DeviceSelecting, work: inout DeviceWork
    ) -> Result {
        var allocator = DeviceAllocator(specs, on: node, pools, usage, selectors)
        allocator.work = work
        defer { work = allocator.work }
        do throws(DeviceFailure) { try allocator.prepare(classes) } catch { return .failure(error) }
        switch allocator.search(Goal(), isChosen: false, from: (0, 0)) {
        case .done:
            return .found(
                allocator.results.map { devices in
                    DeviceAllocation(devices: devices.map(\.result), nodes: Self.nodes(of: devices.map(\.device), node))
                })
        case .failed(let failure): return .failure(failure)
        case .impossible, .tooMany: return pools.contains { $0.state == .invalid } ? .invalidPools : .nothing
        }
    }

    // MARK: Requests

    /// Looks up the classes, and the devices of requests for all.
    private mutating func prepare(_ classes: [String: DeviceClassDescription]) throws(DeviceFailure) {
        var most = 0
        for (claim, spec) in specs.enumerated() {
            var requests: [[Choice]] = []
            for request in spec.requests {
                var prepared: [Choice] = []
                for choice in request.choices {
                    prepared.append(try self.choice(choice, of: request, claim, classes))
                }
                requests.append(prepared)
            }
            var least: SaturatingInt = 0
            for choices in requests { least += SaturatingInt(choices.map(\.count).min() ?? 0) }
            if least > Self.devicesMax {
                throw DeviceFailure(
                    claim,
                    ": number of requested devices \(least) exceeds the claim limit of \(Self.devicesMax)")
            }
            most += min(
                Self.devicesMax, requests.reduce(0) { $0 + min(Self.devicesMax, max(1, $1.map(\.count).max() ?? 0)) })
            if most > Self.podDevicesMax {
                throw DeviceFailure(
                    nil, "the pod exceeds the scheduler's limit of \(Self.podDevicesMax) devices, so request fewer")
            }
            choices.append(requests)
        }
    }

    private mutating func choice(
        _ spec: DeviceRequest.Choice, of request: DeviceRequest, _ claim: Int,
        _ classes: [String: DeviceClassDescription]
    ) throws(DeviceFailure) -> Choice {
        let name = spec.name.isEmpty ? request.name : spec.name
        guard let deviceClass = classes[spec.deviceClass] else {
            throw DeviceFailure(
                claim, ", request \(name): could not retrieve device class \(spec.deviceClass): not found")
        }
        try work.spend(1)
        var choice = Choice(spec: spec, classSelectors: deviceClass.selectors)
        guard spec.count == nil else { return choice }
        var all: [Candidate] = []
        for (index, pool) in pools.enumerated() {
            if pool.state != .usable {
                let state = pool.state == .invalid ? "invalid" : "being updated"
                throw DeviceFailure(
                    claim,
                    ", request \(name): asks for all devices, but resource pool \(pool.id.driver)/\(pool.id.pool) is "
                        + "currently \(state)")
            }
            for device in pool.devices where try isSelected(device, by: choice, claim) && hasCapacity(device, choice) {
                all.append(Candidate(pool: index, device: device))
            }
        }
        choice.all = all
        return choice
    }

    private mutating func isSelected(_ device: PoolDevice, by choice: Choice, _ claim: Int) throws(DeviceFailure)
        -> Bool
    {
        try work.spend(1)
        for (index, selector) in choice.classSelectors.enumerated() {
            do throws(DeviceSelectorError) {
                guard try device.isSelected(by: selector, selectors, steps: &work.steps) else { return false }
            } catch {
                throw DeviceFailure(
                    nil, "class \(choice.spec.deviceClass): selector #\(index): \(error.message)")
            }
        }
        for (index, selector) in choice.spec.selectors.enumerated() {
            do throws(DeviceSelectorError) {
                guard try device.isSelected(by: selector, selectors, steps: &work.steps) else { return false }
            } catch { throw DeviceFailure(claim, ": selector #\(index): \(error.message)") }
        }
        return true
    }

    // MARK: The search

    /// - Parameters:
    ///   - isChosen: Whether the choice of the goal is to be used. Otherwise, all are tried.
    ///   - start: The pool and the device at which the search begins. The order within a request makes no difference.
    private mutating func search(_ goal: Goal, isChosen: Bool, from start: (pool: Int, device: Int)) -> Search {
        steps += 1
        if steps > Self.stepsMax {
            return .failed(DeviceFailure(nil, "node \(node): timed out trying to allocate devices"))
        }
        do { try work.spend(10) } catch { return .failed(error) }
        guard goal.claim < specs.count else { return .done }
        guard goal.request < choices[goal.claim].count else {
            let rest = search(Goal(claim: goal.claim + 1), isChosen: false, from: (0, 0))
            if case .tooMany = rest { return .impossible }
            return rest
        }
        if !isChosen, choices[goal.claim][goal.request].count > 1 { return tryChoices(goal) }
        let choice = choices[goal.claim][goal.request][goal.choice]
        if choice.all?.isEmpty == true { return .impossible }
        if goal.device >= choice.count {
            return search(Goal(claim: goal.claim, request: goal.request + 1), isChosen: false, from: (0, 0))
        }
        if choice.count - goal.device > Self.devicesMax - results[goal.claim].count { return .tooMany }
        if let all = choice.all {
            let candidate = all[goal.device]
            guard take(candidate, for: goal, choice) else { return .impossible }
            return proceed(after: candidate, goal, choice, from: (0, 0))
        }
        return tryDevices(goal, choice, from: start)
    }

    private mutating func tryChoices(_ goal: Goal) -> Search {
        var goal = goal
        var areAllTooMany = true
        for index in choices[goal.claim][goal.request].indices {
            goal.choice = index
            switch search(goal, isChosen: true, from: (0, 0)) {
            case .tooMany: continue
            case .impossible: areAllTooMany = false
            case let result: return result
            }
        }
        return areAllTooMany ? .tooMany : .impossible
    }

    private mutating func tryDevices(_ goal: Goal, _ choice: Choice, from start: (pool: Int, device: Int)) -> Search {
        var countAt = steps + Self.stepsBeforeCount
        for index in pools.indices.dropFirst(start.pool) where pools[index].state == .usable {
            let devices = pools[index].devices
            for position in devices.indices.dropFirst(index == start.pool ? start.device : 0) {
                let device = devices[position]
                work.steps += 1
                guard isFree(device, for: goal, choice) else { continue }
                do throws(DeviceFailure) {
                    guard try isSelected(device, by: choice, goal.claim) else { continue }
                } catch { return .failed(error) }
                let candidate = Candidate(pool: index, device: device)
                guard hasCapacity(device, choice), take(candidate, for: goal, choice) else { continue }
                let result = proceed(after: candidate, goal, choice, from: (index, position + 1))
                guard case .impossible = result else { return result }
                guard steps >= countAt else { continue }
                guard hasEnoughDevices(for: goal, from: (index, position + 1)) else { return .impossible }
                countAt = .max
            }
        }
        return .impossible
    }

    /// Whether the rest of a request and all later requests could have enough devices. False is certain, as a device
    /// that cannot be taken now cannot be taken after others. Later requests with several choices are left out.
    private mutating func hasEnoughDevices(for first: Goal, from start: (pool: Int, device: Int)) -> Bool {
        var goals = [first]
        for claim in choices.indices {
            for request in choices[claim].indices
            where (claim, request) > (first.claim, first.request) && choices[claim][request].count == 1 {
                goals.append(Goal(claim: claim, request: request))
            }
        }
        var matching = DeviceMatching()
        return goals.indices.allSatisfy { index in
            guard !work.isExceeded else { return true }
            let goal = goals[index]
            let choice = choices[goal.claim][goal.request][goal.choice]
            let devices = available(for: goal, choice, from: index == 0 ? start : (0, 0))
            let contested = devices.filter { !choice.spec.isAdmin && !$0.description.isShareable }.map(\.id)
            return matching.add(
                count: choice.count - goal.device - (devices.count - contested.count), of: contested, steps: &work.steps
            )
        }
    }

    /// A device whose selector fails is included: the search reports that.
    private mutating func available(
        for goal: Goal, _ choice: Choice, from start: (pool: Int, device: Int)
    ) -> [PoolDevice] {
        var found: [PoolDevice] = []
        for index in pools.indices.dropFirst(start.pool) where pools[index].state == .usable {
            for device in pools[index].devices.dropFirst(index == start.pool ? start.device : 0) {
                let candidate = Candidate(pool: index, device: device)
                guard (try? isSelected(device, by: choice, goal.claim)) != false, take(candidate, for: goal, choice)
                else { continue }
                release(candidate, of: goal, choice)
                found.append(device)
            }
        }
        return found
    }

    /// Looks for the next device. Gives back the last one if there is none.
    private mutating func proceed(
        after candidate: Candidate, _ goal: Goal, _ choice: Choice, from start: (pool: Int, device: Int)
    ) -> Search {
        var next = goal
        next.device += 1
        let result = search(next, isChosen: true, from: start)
        if case .done = result { return result }
        release(candidate, of: goal, choice)
        return result
    }

    // MARK: Devices

    /// Cheap, so it comes before the selectors.
    private func isFree(_ device: PoolDevice, for goal: Goal, _ choice: Choice) -> Bool {
        let users = chosen[device.id]
        if choice.spec.isAdmin { return users?.contains(goal.claim) != true }
        return users == nil && !usage.isOwned(device.id)
    }

    private func hasCapacity(_ device: PoolDevice, _ choice: Choice) -> Bool {
        let (capacity, requested) = (device.description.capacity, choice.spec.capacity)
        if capacity.isEmpty { return requested.isEmpty }
        guard requested.keys.allSatisfy({ capacity[$0] != nil }) else { return false }
        let (allocated, ownShares) = (usage.consumed(device.id), shares[device.id])
        return capacity.allSatisfy { name, capacity in
            guard var sum = capacity.portion(for: requested[name]) else { return false }
            if let used = allocated?[name] { sum += used }
            for share in ownShares ?? [] { if let used = share[name] { sum += used } }
            return sum <= capacity.amount
        }
    }

    /// Chooses a device if taints, counters and constraints allow it.
    private mutating func take(_ candidate: Candidate, for goal: Goal, _ choice: Choice) -> Bool {
        work.steps += 5
        let device = candidate.device
        let (description, request) = (device.description, specs[goal.claim].requests[goal.request])
        guard isFree(device, for: goal, choice), hasCapacity(device, choice),
            !description.taints.contains(where: { taint in
                taint.preventsAllocation && !choice.spec.tolerations.contains { $0.tolerates(taint) }
            })
        else { return false }
        let takesCounters = takesCounters(device, choice)
        if takesCounters, !takeCounters(candidate) { return false }
        guard constraints[goal.claim].add(device, for: request.name, choice.spec.name) else {
            if takesCounters { counters[candidate.pool]?.release(device) }
            return false
        }
        var result = DeviceAllocation.Device(
            request: choice.spec.name.isEmpty ? request.name : "\(request.name)/\(choice.spec.name)", device.id)
        result.isAdmin = choice.spec.isAdmin
        (result.bindingConditions, result.bindingFailureConditions) = (
            description.bindingConditions, description.bindingFailureConditions
        )
        if description.isShareable {
            var share: [String: DeviceAmount] = [:]
            for (name, capacity) in description.capacity {
                share[name] = capacity.portion(for: choice.spec.capacity[name])
            }
            result.share = share
            shares[device.id, default: []].append(share)
        } else {
            chosen[device.id, default: []].insert(goal.claim)
        }
        results[goal.claim].append((device, result))
        return true
    }

    /// Takes back the last ``take(_:for:_:)``.
    private mutating func release(_ candidate: Candidate, of goal: Goal, _ choice: Choice) {
        let device = candidate.device
        results[goal.claim].removeLast()
        if device.description.isShareable {
            shares[device.id]?.removeLast()
            if shares[device.id]?.isEmpty == true { shares[device.id] = nil }
        } else {
            chosen[device.id]?.remove(goal.claim)
            if chosen[device.id]?.isEmpty == true { chosen[device.id] = nil }
        }
        constraints[goal.claim].removeLast(for: specs[goal.claim].requests[goal.request].name, choice.spec.name)
        if takesCounters(device, choice) { counters[candidate.pool]?.release(device) }
    }

    /// The first claim takes from the counters for all that share the device.
    private func takesCounters(_ device: PoolDevice, _ choice: Choice) -> Bool {
        !device.description.consumption.isEmpty && !choice.spec.isAdmin && shares[device.id] == nil
            && usage.consumed(device.id) == nil
    }

    private mutating func takeCounters(_ candidate: Candidate) -> Bool {
        if counters[candidate.pool] == nil {
            counters[candidate.pool] = AvailableCounters(pools[candidate.pool], usage)
        }
        return counters[candidate.pool]?.take(candidate.device) ?? false
    }

    /// The nodes that reach all devices of a claim.
    private static func nodes(of devices: [PoolDevice], _ node: String) -> [NodeSelectorTerm]? {
        var term = NodeSelectorTerm()
        for device in devices {
            switch device.nodes {
            case .matching(let terms) where !device.description.bindsToNode:
                for added in terms.prefix(1) {
                    term.expressions += added.expressions.filter { !term.expressions.contains($0) }
                    term.fields += added.fields.filter { !term.fields.contains($0) }
                }
            case .all where !device.description.bindsToNode: continue
            default: return [NodeSelectorTerm(fields: [FieldRequirement(FieldRequirement.nodeNameField, .in, [node])])]
            }
        }
        return term == NodeSelectorTerm() ? nil : [term]
    }
}

/// Why no claim of a pod can be allocated before somebody corrects a claim, a class or a driver.
struct DeviceFailure: Error, Hashable {
    /// Its index among the claims; nil if the text says all.
    var claim: Int?
    /// Follows the claim's name.
    var text: String

    init(_ claim: Int?, _ text: String) { (self.claim, self.text) = (claim, text) }
}

/// What the devices of a pool left of its counters.
struct AvailableCounters {
    private var left: [String: [String: DeviceAmount]]

    init(_ pool: DevicePool, _ usage: DeviceUsage) {
        left = pool.counters
        for device in pool.consumers where usage.isAllocated(device.id) { subtract(device) }
    }

    /// Returns false if there is too little.
    mutating func take(_ device: PoolDevice) -> Bool {
        subtract(device)
        let isEnough = left.values.allSatisfy { $0.values.allSatisfy { $0 >= DeviceAmount(0) } }
        if !isEnough { release(device) }
        return isEnough
    }

    mutating func release(_ device: PoolDevice) {
        for consumed in device.description.consumption {
            for (name, amount) in consumed.counters { left[consumed.name]?[name]? += amount }
        }
    }

    private mutating func subtract(_ device: PoolDevice) {
        for consumed in device.description.consumption {
            for (name, amount) in consumed.counters { left[consumed.name]?[name]? -= amount }
        }
    }
}
