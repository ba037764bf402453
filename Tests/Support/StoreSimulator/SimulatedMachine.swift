package import StoreCore
package import StoreHistory

/// The permanent ID of a cluster member. A member that lost its disk gets a new ID.
package struct MemberNumber: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let number: UInt64
    package init(_ number: UInt64) { self.number = number }
    package var description: String { "m\(number)" }
    package static func < (left: MemberNumber, right: MemberNumber) -> Bool {
        left.number < right.number
    }
}

/// The ID of a call while a client waits for its response; never reused.
package struct RequestNumber: Hashable, Sendable, CustomStringConvertible {
    package let number: UInt64
    package init(_ number: UInt64) { self.number = number }
    package var description: String { "r\(number)" }
}

/// The ID of a pending disk command, chosen by the machine.
package struct DiskTicket: Hashable, Sendable {
    package let number: UInt64
    package init(_ number: UInt64) { self.number = number }
}

/// A process of the store, as a value. It starts from its disk, and then processes one input after the other. Each
/// input returns effects.
///
/// It has no other input. It may read its disk at any time. All other disk operations are effects, which are executed
/// in order and reported when done.
package protocol SimulatedMachine {
    /// Errors planted into the store, to test the simulator; ``NoDefect`` if there are none.
    associatedtype Defect: Hashable & Sendable & CaseIterable
    /// Observes all machines of a world; ``NoObserver`` if there is none.
    associatedtype Observer: MachineObserver = NoObserver<Self> where Observer.Machine == Self

    /// Faults that it must survive.
    static var tolerated: Set<FaultKind> { get }

    /// Starts with the content of the disk: empty at first, later whatever a crash has left.
    init(_ boot: Boot<Defect>, disk: SimulatedDisk, effects: inout Effects)

    /// - Parameter now: The time on the member's own clock, which may be wrong, jump and go back.
    mutating func step(
        _ input: Input, now: Moment, disk: SimulatedDisk, effects: inout Effects)

    /// Its state while it is idle; nil if it is not idle or does not support fast-forward.
    var fastForward: FastForward? { get }
    /// Skips ticks that have no effect, at most as many as `fastForward` allows.
    ///
    /// - Parameter now: The time of the last skipped tick.
    mutating func pass(ticks: Int, now: Moment)
}

extension SimulatedMachine {
    package var fastForward: FastForward? { nil }
    package mutating func pass(ticks: Int, now: Moment) {}
}

/// The state of a machine that only exchanges heartbeats.
package struct FastForward: Sendable {
    /// The part of the state that must be equal on all idle machines.
    package struct View: Hashable, Sendable {
        package var term: UInt64
        package var leader: MemberNumber
        /// The index of the newest entry.
        package var last: UInt64

        package init(term: UInt64, leader: MemberNumber, last: UInt64) {
            (self.term, self.leader, self.last) = (term, leader, last)
        }
    }

    package var view: View
    /// The number of ticks without an effect, if the others stay idle as well.
    package var ticks: Int
    /// The members that responded recently, and whose silence would be detected.
    package var others: [MemberNumber]
    /// The number of ticks since it last received a message from one of those, or from its leader.
    package var ticksSilent: Int

    package init(view: View, ticks: Int, others: [MemberNumber], ticksSilent: Int) {
        (self.view, self.ticks) = (view, ticks)
        (self.others, self.ticksSilent) = (others, ticksSilent)
    }
}

/// Checks invariants between the machines of a world after each step.
package protocol MachineObserver {
    associatedtype Machine
    init(initialMembers: [MemberNumber])
    /// Returns a description of the violated invariant, if there is one.
    mutating func observe(step machine: Machine, of member: MemberNumber) -> String?
    /// The process has ended; its disk keeps the synced data.
    mutating func observe(crashOf member: MemberNumber)
    /// The disk has lost data that it reported as written.
    ///
    /// - Parameter isOfWrite: Whether the disk has just reported a write that it did not execute.
    mutating func observe(damageOf member: MemberNumber, isOfWrite: Bool)
    /// The member and its disk are permanently lost.
    mutating func observe(endOf member: MemberNumber)
}

package struct NoObserver<Machine>: MachineObserver {
    package init(initialMembers: [MemberNumber]) {}
    package mutating func observe(step machine: Machine, of member: MemberNumber) -> String? { nil }
    package mutating func observe(crashOf member: MemberNumber) {}
    package mutating func observe(damageOf member: MemberNumber, isOfWrite: Bool) {}
    package mutating func observe(endOf member: MemberNumber) {}
}

/// The settings of a process when it starts.
package struct Boot<Defect: Sendable>: Sendable {
    package var member: MemberNumber
    /// Its address, at which others reach it whatever its ID.
    package var place = 0
    /// The initial members, at places 0, 1 and so on; empty if this member joins an existing cluster.
    package var initialMembers: [MemberNumber]
    /// The existing members, for a member that joins.
    package var contacts: [Contact] = []
    /// The seed of the member's random choices; a new one at each start.
    package var seed: UInt64
    package var now: Moment
    /// The interval between ticks on the member's own clock.
    package var tickMicroseconds: Int64
    /// The minimum number of ticks without a leader before an election.
    package var electionTicks: Int
    /// The size of a file of the log.
    package var segmentBytes: Int
    /// Multiplies the intervals of periodic work.
    package var restFactor = 1
    /// The interval of progress notifications for watches.
    package var progressTicks = 10
    /// Whether it must handle messages and ticks during a sync, as the server does.
    package var listensDuringSyncs: Bool = false
    package var defect: Defect?
}

/// A member and its address.
package struct Contact: Sendable {
    package var member: MemberNumber
    package var place: Int
}

package enum NoDefect: CaseIterable, Hashable, Sendable {}

package enum Input: Sendable {
    case tick
    case message(from: MemberNumber, [UInt8])
    case disk(DiskTicket, DiskResult)
    case request(RequestNumber, Request)
    /// Changes a part of the state in its memory.
    case injectDifference(choosing: Int)
    /// Asks it to stop in good order.
    case stop
}

package enum Request: Sendable {
    case call(Call)
    case change(MemberChange)
    /// The client no longer waits for this call; a watch ends.
    case hangUp
}

/// A membership change. One that is already in effect succeeds.
package enum MemberChange: Hashable, Sendable {
    case addLearner(MemberNumber, place: Int)
    case promote(MemberNumber)
    case remove(MemberNumber)
    case transferLeadership(to: MemberNumber)
}

package enum Answer: Sendable {
    /// The last response to a call. `.unknown` if it may have been or may yet be executed; `.refused` only if it
    /// never will be.
    case reply(Reply)
    /// One of many responses to a watch; the last is `.ended`.
    case watch(WatchRecord.Content)
    /// A membership change is done.
    case done
}

package enum DiskCommand: Sendable {
    /// Creates a file of that many zeros and allocates its space.
    case create(String, bytes: Int)
    /// Writes within a file. The file does not grow.
    case write(String, offset: Int, [UInt8])
    /// Makes the written data of a file durable.
    case sync(String)
    case rename(String, to: String)
    case remove(String)
    /// Makes changes of names durable: created, renamed and removed files.
    case syncDirectory
}

package enum DiskResult: Hashable, Sendable {
    case done
    case failed(DiskError)
}

package enum DiskError: Error, Hashable, Sendable {
    case io
    case noSpace
    /// The file does not exist, or the range is after its end.
    case missing
}

/// The newest file of a log after a clean stop, and the number of bytes in use.
package struct StoppedLog: Hashable, Sendable {
    package var file: String
    package var bytes: Int

    package init(file: String, bytes: Int) {
        self.file = file
        self.bytes = bytes
    }
}

/// Why a process ends itself.
package enum Halt: Hashable, Sendable {
    /// A disk command failed; the process is restarted after a reboot of its machine.
    case diskFailed
    /// Its data is damaged and cannot be repaired; a new member replaces it.
    case damaged(String)
    /// Its state differs from the others'; a new member replaces it.
    case differs(String)
    /// It has abandoned its ID: it must be restarted with this one and the data on its disk.
    case givenUp(MemberNumber, AbandonCause)
    /// It was asked to stop. With a log, it promises to detect any damage of that log.
    case stopped(StoppedLog?)
    /// It was removed from the cluster.
    case removed
    /// It detected a violated invariant: always a violation.
    case broken(String)
}

/// Why a member requests a new ID.
package enum AbandonCause: Hashable, Sendable {
    case damaged(String)
    case differs(String)
    /// The cluster was created without it, or it has lost its data.
    case lost
    /// It abandoned its ID in an earlier incarnation, which ended before others were notified.
    case earlier
}

/// The recipient of a message.
package enum Recipient: Hashable, Sendable {
    /// The message is dropped if no node has the member.
    case member(MemberNumber)
    /// The member at this address, whatever its ID.
    case place(Int)
}

/// The effects of a step.
package struct Effects: Sendable {
    package var messages: [(to: Recipient, bytes: [UInt8])] = []
    package var disk: [(ticket: DiskTicket, command: DiskCommand)] = []
    package var answers: [(to: RequestNumber, answer: Answer)] = []
    /// Ends the process: messages and responses are sent, disk commands are not executed.
    package var halt: Halt?
    /// The machine's status; unchanged until it is set again.
    package var status = MachineStatus()

    package init() {}

    mutating func removeAll() {
        if !messages.isEmpty { messages.removeAll(keepingCapacity: true) }
        if !disk.isEmpty { disk.removeAll(keepingCapacity: true) }
        if !answers.isEmpty { answers.removeAll(keepingCapacity: true) }
        halt = nil
    }
}

/// The status of a machine, to compare it with others.
package struct MachineStatus: Hashable, Sendable {
    package var term: UInt64 = 0
    package var isLeader = false
    /// The index of the last applied entry, and its term.
    package var applied: UInt64 = 0
    package var appliedTerm: UInt64 = 0
    /// A hash of the whole store at `applied`: equal on all members.
    package var hash: UInt64 = 0
    package var revision = Revision.start
    /// Whether a snapshot from another member is being installed.
    package var isInstallingSnapshot = false
    /// Whether its state in memory was changed by a fault.
    package var hasInjectedDifference = false
    /// Whether it participates in the cluster. An initial member first waits for the others.
    package var isParticipating = true
    /// Whether its log has the entry that added it.
    package var isInOwnMembership = false
    /// Whether it has detected that members' states differ.
    package var hasReportedDifference = false

    package init() {}
}
