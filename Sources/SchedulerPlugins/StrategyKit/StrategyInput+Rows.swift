public import CSchedulerABI

// All resources and the devices of each driver as rows, as in the host's mix. Devices count in whole devices.

extension StrategyInput {
    /// Rows from this one on are extended resources and devices.
    public static var firstExtendedRow: Int { Int(MARTLET_RESOURCE_PODS) + 1 }

    /// The row of the first driver.
    @inline(__always)
    public var firstDeviceRow: Int { unsafe Int(all.resource_count) }

    /// A row of one node.
    public struct Amounts {
        public var allocatable = 0.0
        public var free = 0.0
        /// What the pod would take there.
        public var request = 0.0

        /// What would remain free.
        @inline(__always)
        public var left: Double { max(free - request, 0) }
    }

    /// For cpu and memory, a container without a request counts with a default.
    @inline(__always)
    public func amounts(row: Int, _ node: Int) -> Amounts {
        var amounts = Amounts()
        guard row < Self.firstExtendedRow || row < firstDeviceRow else {
            let driver = row - firstDeviceRow
            for device in devices(on: node) where self.driver(of: device) == driver {
                amounts.allocatable += 1
                amounts.free += Double(free(of: device)) / Self.whole
            }
            let need = need(of: driver, on: node)
            amounts.request = Double(need.count) * Double(need.share) / Self.whole
            return amounts
        }
        let index = row * stride + node
        amounts.allocatable = max(0, unsafe Double(all.allocatable[index]))
        let requested = unsafe row < 2 ? all.scoring_requested[index] : all.requested[index]
        amounts.free = max(0, amounts.allocatable - max(0, Double(requested)))
        amounts.request = min(amounts.free, unsafe Double(row < 2 ? pod.scoring_requests[row] : pod.requests[row]))
        return amounts
    }

    // MARK: Devices

    /// The parts in which one device is counted.
    public static var whole: Double { Double(MARTLET_DEVICE_WHOLE) }

    @inline(__always)
    public func devices(on node: Int) -> Range<Int> {
        guard let first = unsafe all.devices?.pointee.first_of_node else { return 0..<0 }
        return unsafe Int(first[node])..<Int(first[node + 1])
    }

    @inline(__always)
    public func driver(of device: Int) -> Int { unsafe Int(all.devices.pointee.driver[device]) }

    /// In parts of ``whole``.
    @inline(__always)
    public func free(of device: Int) -> Int32 { unsafe all.devices.pointee.free[device] }

    /// How many devices of a driver the pod would get on a node, and how much of each.
    @inline(__always)
    public func need(of driver: Int, on node: Int) -> (count: Int32, share: Int32) {
        guard let counts = unsafe pod.device_counts else { return (0, 0) }
        return unsafe (counts[driver * stride + node], pod.device_shares[driver * stride + node])
    }

    // MARK: The mix

    /// nil if the strategy does not read it.
    public var mix: Mix? { unsafe all.mix.map { unsafe Mix($0.pointee) } }

    /// A summary of the cluster's nodes and pods.
    @safe public struct Mix {
        private let mix: martlet_mix

        fileprivate init(_ mix: martlet_mix) { unsafe self.mix = mix }

        public var rows: Range<Int> { unsafe 0..<Int(mix.row_count) }
        public var shapes: Range<Int> { unsafe 0..<Int(mix.shape_count) }

        /// The amount of the node that has most.
        public func largest(_ row: Int) -> Double { unsafe mix.largest[row] }

        /// The sum of the requests of all pods.
        public func requested(_ row: Int) -> Double { unsafe mix.requested[row] }

        /// The fraction of the cluster's amount that pods request.
        public func utilization(_ row: Int) -> Double {
            unsafe mix.allocatable[row] > 0 ? mix.requested[row] / mix.allocatable[row] : 0
        }

        public func pods(_ shape: Int) -> Double { unsafe Double(mix.pods[shape]) }
        public func request(_ shape: Int, _ row: Int) -> Double { unsafe mix.requests[shape * rows.count + row] }
        public func deviceCount(_ shape: Int, _ row: Int) -> Int32 {
            unsafe mix.device_counts[shape * rows.count + row]
        }
    }
}
