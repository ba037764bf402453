/// The pods that have been rejected and have no node yet, arranged so that the first ones that fit are found quickly.
///
/// A pod keeps its place while it is retried. Finding a pod compares three numbers for each earlier one of its lane.
struct Backlog {
    /// The requests that differ within a lane, or the room for them.
    struct Size: Equatable {
        var milliCPU: SaturatingInt = 0
        var memoryBytes: SaturatingInt = 0
        var storageBytes: SaturatingInt = 0

        /// Takes the place of a pod that has left.
        fileprivate static let vacant: Size = Size(milliCPU: .max, memoryBytes: .max, storageBytes: .max)

        func fits(in room: Size) -> Bool {
            milliCPU <= room.milliCPU && memoryBytes <= room.memoryBytes && storageBytes <= room.storageBytes
        }

        mutating func grow(to other: Size) {
            milliCPU = max(milliCPU, other.milliCPU)
            memoryBytes = max(memoryBytes, other.memoryBytes)
            storageBytes = max(storageBytes, other.storageBytes)
        }
    }

    /// The pods of one namespace and priority that need the same of a node apart from their sizes, oldest first.
    final class Lane {
        /// Fits wherever one of the pods fits.
        let smallest: PodClass
        fileprivate var sizes: [Size] = []
        fileprivate var entries: [PodEntry?] = []
        fileprivate var count: Int = 0

        fileprivate init(_ smallest: PodClass) { self.smallest = smallest }

        /// Returns the first unschedulable pod from `start` on that fits in `room` and is accepted.
        func first(from start: Int, in room: Size, where isAccepted: (PodEntry, Size) -> Bool) -> PodEntry? {
            let sizes: [Size] = sizes
            for index in start..<sizes.count where sizes[index].fits(in: room) {
                guard let entry = entries[index], case .unschedulable = entry.state else { continue }
                if isAccepted(entry, sizes[index]) { return entry }
            }
            return nil
        }

        fileprivate func compact() {
            let kept: [Int] = entries.indices.filter { entries[$0] != nil }
            sizes = kept.map { sizes[$0] }
            entries = kept.map { entries[$0] }
            for (index, entry) in entries.enumerated() { entry?.backlogIndex = index }
        }
    }

    private(set) var lanes: [PodClassKey: Lane] = [:]

    /// Adds a pod, unless it has a place for its present class.
    mutating func add(_ entry: PodEntry) {
        let (key, size): (PodClassKey, Size) = Self.split(entry.podClass.key)
        if let lane = entry.backlogLane, lane.sizes[entry.backlogIndex] == size, lane.smallest.key == key { return }
        remove(entry)
        let lane: Lane = lanes[key] ?? Lane(PodClass(key, entry.podClass.profile, EvaluationCounter()))
        if lane.count == 0 { lanes[key] = lane }
        entry.backlogLane = lane
        entry.backlogIndex = lane.entries.count
        lane.entries.append(entry)
        lane.sizes.append(size)
        lane.count += 1
    }

    /// Removes a pod, if it has a place.
    mutating func remove(_ entry: PodEntry) {
        guard let lane = entry.backlogLane else { return }
        entry.backlogLane = nil
        lane.entries[entry.backlogIndex] = nil
        lane.sizes[entry.backlogIndex] = .vacant
        lane.count -= 1
        if lane.count == 0 {
            lanes[lane.smallest.key] = nil
        } else if lane.count * 2 < lane.entries.count {
            lane.compact()
        }
    }

    /// Returns the key of a class's lane, and its size.
    private static func split(_ key: PodClassKey) -> (PodClassKey, Size) {
        var lane: PodClassKey = key
        let requests: ResourceAmounts = key.requests.exact
        lane.requests = PodRequests(exact: ResourceAmounts(extended: requests.extended))
        lane.labels = [:]
        lane.owner = nil
        lane.interPodRules = InterPodRules()
        lane.volumes = PodVolumes()
        lane.images = PodImages()
        guard !key.demand.profile.unusedFilters.contains(.nodeResourcesFit) else { return (lane, Size()) }
        let size = Size(
            milliCPU: requests.milliCPU, memoryBytes: requests.memoryBytes,
            storageBytes: requests.ephemeralStorageBytes)
        return (lane, size)
    }
}
