internal import StoreHistory

/// A scheduled event of a world.
enum WorldEvent {
    case tick(node: Int, incarnation: Int)
    /// Ends a fast-forward, if it is still the same one.
    case endFastForward(fastForward: Int)
    case message(to: Int, from: Int, MemberNumber, [UInt8], serial: UInt64)
    case disk(node: Int, incarnation: Int)
    case start(node: Int)
    case request(node: Int, RequestNumber, Request)
    case answer(RequestNumber, Answer)
    case disconnected(RequestNumber)
    case wake(client: Int)
    case timeout(client: Int, RequestNumber)
    case silence(client: Int, RequestNumber, Moment)
    case nemesis
    case relief(FaultEnd)
    case upgrade(node: Int)
    case stopCleanly
    case swapAway
    case isolateLeader
    /// A fault changes a member's state in memory.
    case injectDifference
    case contest
    case keepDiskFull
    case keepDisksSlow
    /// The end of a leader's isolation, which began in this term.
    case restore(nodes: [Int], term: UInt64)
    case cut(nodes: [Int], isSymmetric: Bool)
    case fail(node: Int, incarnation: Int, SimulatedDisk.Loss)
    case failVoter(node: Int, incarnation: Int)
    case secondCrash(node: Int, incarnation: Int)
    case operate
    case heal
    case check
}

/// The end of a lasting fault.
enum FaultEnd {
    case loss, duplication, delay, jitter, partition
    case largeLost(node: Int)
    case fullDisk(node: Int)
    case skew(node: Int)
}

/// The current phase of a world.
enum Phase { case chaos, healing, settling, reading, done }

/// The recipient of a response.
struct PendingRequest {
    var client: Int
    var node: Int
    /// The arrival time of the previous response, as responses are not reordered.
    var answered = Moment(0)
}

/// The state's hash after a member applied the log up to an index.
struct AppliedState {
    var member: MemberNumber
    var term: UInt64
    var hash: UInt64
}
