/// Whether requests that compete for devices can all have enough: a bipartite matching, by augmenting paths.
struct DeviceMatching {
    /// The devices that each request accepts.
    private var accepted: [[DeviceID]] = []
    private var holders: [DeviceID: Int] = [:]

    /// Adds a request for `count` of `devices`. Returns false if there are too few for all requests.
    mutating func add(count: Int, of devices: [DeviceID], steps: inout Int) -> Bool {
        accepted.append(devices)
        for _ in 0..<max(0, count) {
            var visited: Set<Int> = []
            defer { steps += visited.reduce(0) { $0 + accepted[$1].count } }
            guard findDevice(for: accepted.count - 1, &visited) else { return false }
        }
        return true
    }

    /// Gives a request one more device, which may be that of a request that finds another.
    private mutating func findDevice(for request: Int, _ visited: inout Set<Int>) -> Bool {
        guard visited.insert(request).inserted else { return false }
        for device in accepted[request] where holders[device].map({ findDevice(for: $0, &visited) }) ?? true {
            holders[device] = request
            return true
        }
        return false
    }
}
