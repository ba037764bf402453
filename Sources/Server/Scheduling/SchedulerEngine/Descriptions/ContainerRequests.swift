/// The resource requests of one container.
public struct ContainerRequests: Hashable, Sendable {
    public var amounts: ResourceAmounts
    /// Whether the container has a request for the resource. A request of zero is not the same as none.
    public var asksForCPU: Bool
    public var asksForMemory: Bool
    /// An init container that keeps running with the others (restartPolicy Always).
    public var isSidecar: Bool

    public init(
        _ amounts: ResourceAmounts, asksForCPU: Bool? = nil, asksForMemory: Bool? = nil,
        isSidecar: Bool = false
    ) {
        self.amounts = amounts
        self.asksForCPU = asksForCPU ?? (amounts.milliCPU != 0)
        self.asksForMemory = asksForMemory ?? (amounts.memoryBytes != 0)
        self.isSidecar = isSidecar
    }
}

/// The resource requests of a pod: the exact values for filters, and those used for scores.
public struct PodRequests: Hashable, Sendable {
    /// For filters.
    public var exact: ResourceAmounts
    /// For scores: like `exact`, but a container without a cpu or memory request counts with
    /// ``cpuAssumedMilli`` or ``memoryAssumedBytes``.
    public var scoringMilliCPU: SaturatingInt
    public var scoringMemoryBytes: SaturatingInt

    public static let cpuAssumedMilli: SaturatingInt = 100
    public static let memoryAssumedBytes: SaturatingInt = 200 << 20

    public init(
        exact: ResourceAmounts, scoringMilliCPU: SaturatingInt? = nil,
        scoringMemoryBytes: SaturatingInt? = nil
    ) {
        self.exact = exact
        self.scoringMilliCPU = scoringMilliCPU ?? exact.milliCPU
        self.scoringMemoryBytes = scoringMemoryBytes ?? exact.memoryBytes
    }

    /// Computes the requests of a pod like Kubernetes: the sum of containers and sidecars, but at least what
    /// any init container needs together with the sidecars started before it. Pod-level requests replace these
    /// sums. Then the overhead of the runtime class is added.
    ///
    /// - Parameter podLevel: spec.resources.requests, which replaces the sums for cpu and memory.
    public init(
        containers: [ContainerRequests], initContainers: [ContainerRequests] = [],
        overhead: ResourceAmounts = ResourceAmounts(),
        podLevel: ContainerRequests? = nil
    ) {
        func total(_ amounts: (ContainerRequests) -> ResourceAmounts) -> ResourceAmounts {
            var sum = Self.sum(containers, initContainers, amounts)
            if let podLevel {
                if podLevel.asksForCPU { sum.milliCPU = podLevel.amounts.milliCPU }
                if podLevel.asksForMemory { sum.memoryBytes = podLevel.amounts.memoryBytes }
                for whole in podLevel.amounts.extended { sum[whole.name] = whole.amount }
            }
            sum.add(overhead)
            return sum
        }
        let assumed = total(Self.assumed)
        self.init(
            exact: total(\.amounts), scoringMilliCPU: assumed.milliCPU,
            scoringMemoryBytes: assumed.memoryBytes)
    }

    private static func assumed(_ container: ContainerRequests) -> ResourceAmounts {
        var amounts = container.amounts
        if !container.asksForCPU { amounts.milliCPU = cpuAssumedMilli }
        if !container.asksForMemory { amounts.memoryBytes = memoryAssumedBytes }
        return amounts
    }

    private static func sum(
        _ containers: [ContainerRequests],
        _ initContainers: [ContainerRequests],
        _ amounts: (ContainerRequests) -> ResourceAmounts
    ) -> ResourceAmounts {
        var running = ResourceAmounts()
        for container in containers { running.add(amounts(container)) }
        var sidecars = ResourceAmounts()
        var starting = ResourceAmounts()
        for container in initContainers {
            let own = amounts(container)
            if container.isSidecar {
                running.add(own)
                sidecars.add(own)
                continue
            }
            // `running` covers the extended resources that only sidecars request.
            var moment = ResourceAmounts(
                milliCPU: sidecars.milliCPU, memoryBytes: sidecars.memoryBytes,
                ephemeralStorageBytes: sidecars.ephemeralStorageBytes, pods: sidecars.pods,
                extended: own.extended.map { ExtendedAmount($0.name, sidecars[$0.name]) })
            moment.add(own)
            starting.raise(to: moment)
        }
        running.raise(to: starting)
        return running
    }
}
