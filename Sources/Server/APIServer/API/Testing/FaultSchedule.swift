/// The faults of one client's requests with one verb and resource. Pure.
///
/// The first requests go through a cycle, and the seed selects where they begin. So with any six consecutive seeds,
/// each of them gets every fault. Later requests get random faults, at rates that let a long test finish.
struct FaultSchedule {
    enum Request { case read, write, watch }

    enum Fault {
        case throttling, refusal, loss
        case lateness, expiry, expiryAtDeletion, end

        var failsRequest: Bool { self == .throttling || self == .refusal || self == .loss }
    }

    static let cycleLength: Int = 6
    /// So a client that tries three times succeeds, unless it makes the same requests for other objects meanwhile.
    private static let failuresInARowMax: Int = 2

    private var state: UInt64
    private var start: Int = 0
    private(set) var count: Int = 0
    private var failuresInARow: Int = 0

    /// - Parameter name: The verb and the resource. It shuffles the seeds, so that not all requests fail together.
    init(_ name: String, seed: UInt64) {
        state = name.utf8.reduce(0) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
        var starts: [Int] = Array(0..<Self.cycleLength)
        for index in starts.indices { starts.swapAt(index, random(below: index + 1)) }
        start = starts[Int(seed % UInt64(Self.cycleLength))]
        state ^= seed
    }

    /// Whether the last request was among the first.
    var isInCycle: Bool { count <= Self.cycleLength }

    /// - Parameter failsAtRandom: Whether a request after the cycle may fail.
    mutating func next(_ request: Request, failsAtRandom: Bool) -> Fault? {
        let position: Int = (start + count) % Self.cycleLength
        count += 1
        var fault: Fault? = isInCycle ? Self.cycle(of: request)[position] : drawn(for: request)
        if fault?.failsRequest == true, failuresInARow == Self.failuresInARowMax || !(isInCycle || failsAtRandom) {
            fault = request == .watch ? .end : nil
        }
        failuresInARow = fault?.failsRequest == true ? failuresInARow + 1 : 0
        return fault
    }

    /// SplitMix64.
    mutating func random(below limit: Int) -> Int {
        state &+= 0x9E37_79B9_7F4A_7C15
        var bits: UInt64 = (state ^ (state >> 30)) &* 0xBF58_476D_1CE4_E5B9
        bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
        return Int((bits ^ (bits >> 31)) % UInt64(limit))
    }

    /// Libraries repeat a request after a 429 themselves, so their callers get the fault after it with two seeds.
    private static func cycle(of request: Request) -> [Fault?] {
        switch request {
        case .read: [.throttling, .refusal, nil, nil, nil, nil]
        case .write: [.throttling, .refusal, nil, .loss, nil, nil]
        case .watch: [.throttling, .lateness, .refusal, .expiryAtDeletion, .expiry, .end]
        }
    }

    private mutating func drawn(for request: Request) -> Fault? {
        switch (request, random(below: 100)) {
        case (_, 0..<4): .throttling
        case (_, 4..<8): .refusal
        case (.write, 8..<18): .loss
        case (.watch, 8..<13): .expiry
        case (.watch, 13..<57): .lateness
        case (.watch, _): .end
        default: nil
        }
    }
}
