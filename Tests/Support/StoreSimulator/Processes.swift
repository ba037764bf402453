internal import StoreHistory

/// Starts the processes of a world. With this protocol the world need not be generic: generic code is slow unless
/// the compiler specializes it.
protocol Processes: AnyObject {
    var tolerated: Set<FaultKind> { get }
    func start(
        _ boot: Boot<NoDefect>, _ disk: SimulatedDisk, _ effects: inout Effects
    ) -> any RunningProcess

    func observe(crashOf member: MemberNumber)
    func observe(damageOf member: MemberNumber, isOfWrite: Bool)
    func observe(endOf member: MemberNumber)
}

/// A process from its start to its end.
protocol RunningProcess: AnyObject {
    func step(_ input: Input, _ now: Moment, _ disk: SimulatedDisk, _ effects: inout Effects)

    var fastForward: FastForward? { get }
    func pass(ticks: Int, _ now: Moment)

    /// The violated invariant between members after a step of this one, if there is one.
    func broken(after member: MemberNumber) -> String?
}

/// Processes of one kind with the same defect, and their observer.
final class ProcessesOf<Machine: SimulatedMachine>: Processes {
    fileprivate var observer: Machine.Observer
    private let defect: Machine.Defect?

    init(initialMembers: [MemberNumber], defect: Machine.Defect?) {
        observer = Machine.Observer(initialMembers: initialMembers)
        self.defect = defect
    }

    var tolerated: Set<FaultKind> { Machine.tolerated }

    func start(
        _ boot: Boot<NoDefect>, _ disk: SimulatedDisk, _ effects: inout Effects
    ) -> any RunningProcess {
        let boot = Boot(
            member: boot.member, place: boot.place, initialMembers: boot.initialMembers,
            contacts: boot.contacts, seed: boot.seed, now: boot.now,
            tickMicroseconds: boot.tickMicroseconds, electionTicks: boot.electionTicks,
            segmentBytes: boot.segmentBytes, restFactor: boot.restFactor,
            progressTicks: boot.progressTicks, listensDuringSyncs: boot.listensDuringSyncs, defect: defect)
        return ProcessOf(Machine(boot, disk: disk, effects: &effects), among: self)
    }

    func observe(crashOf member: MemberNumber) { observer.observe(crashOf: member) }
    func observe(damageOf member: MemberNumber, isOfWrite: Bool) {
        observer.observe(damageOf: member, isOfWrite: isOfWrite)
    }
    func observe(endOf member: MemberNumber) { observer.observe(endOf: member) }
}

private final class ProcessOf<Machine: SimulatedMachine>: RunningProcess {
    private var machine: Machine
    private let processes: ProcessesOf<Machine>

    init(_ machine: Machine, among processes: ProcessesOf<Machine>) {
        (self.machine, self.processes) = (machine, processes)
    }

    func step(_ input: Input, _ now: Moment, _ disk: SimulatedDisk, _ effects: inout Effects) {
        machine.step(input, now: now, disk: disk, effects: &effects)
    }

    var fastForward: FastForward? { machine.fastForward }
    func pass(ticks: Int, _ now: Moment) { machine.pass(ticks: ticks, now: now) }

    func broken(after member: MemberNumber) -> String? {
        processes.observer.observe(step: machine, of: member)
    }
}
