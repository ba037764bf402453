import SeededRandomness
import StoreSimulation
import StoreSimulator
import Testing

@Suite("In worlds in which everything goes wrong, the store")
struct WorldsOfReplicasTests {
    private func report(
        _ seed: UInt64, members: Int, chaosSeconds: Int64 = 8
    ) -> SimulationReport {
        var settings = SimulationSettings(members: members)
        settings.chaosSeconds = chaosSeconds
        return World(of: SimulatedReplica.self, seed: seed, settings: settings).run()
    }

    @Test(arguments: [1, 3, 5], Seeds.of(1...4))
    func keepsItsPromises(members: Int, seed: UInt64) {
        let report = report(seed, members: members)
        #expect(report.violations.map { $0.text(report.history) } == [])
        #expect(report.operations > 50)
    }

    @Test(arguments: Seeds.cases(FullDiskRole.allCases), Seeds.of(1...3))
    func changesItsLeaderOnlyIfTheLeadersDiskIsFull(role: FullDiskRole, seed: UInt64) {
        var settings = SimulationSettings(members: 3)
        settings.makeFullDisk(of: role)
        settings.chaosSeconds = 20
        let report = World(of: SimulatedReplica.self, seed: seed, settings: settings).run()
        #expect(report.violations.map { $0.text(report.history) } == [])
        #expect(report.faults[.diskFull] > 0)
    }

    @Test(arguments: Seeds.cases([3, 5]), Seeds.of(1...2))
    func acceptsWritesAndElectsALeaderWhileAllDisksAreSlow(members: Int, seed: UInt64) {
        var settings = SimulationSettings(members: members)
        settings.makeSlowDisks()
        let report = World(of: SimulatedReplica.self, seed: seed, settings: settings).run()
        #expect(report.violations.map { $0.text(report.history) } == [])
        #expect(report.faults[.slowDisk] > 0 && report.faults[.crash] == 1)
    }

    @Test(arguments: Seeds.of(1...3))
    func growsAndShrinksWhileNewMembersDie(seed: UInt64) {
        var settings = SimulationSettings()
        settings.makeGrowing()
        settings.chaosSeconds = 40
        let report = World(of: SimulatedReplica.self, seed: seed, settings: settings).run()
        #expect(report.violations.map { $0.text(report.history) } == [])
        #expect(report.faults[.joinerDied] > 0 && report.faults[.memberPromoted] > 0)
    }

    @Test(arguments: [1, 3], Seeds.of(1...4))
    func detectsTheLossOfALogsEndAfterACleanStop(members: Int, seed: UInt64) {
        var settings = SimulationSettings(members: members)
        settings.stopsCleanly = true
        settings.faults = [.crash, .powerLoss, .tornWrite]
        settings.chaosSeconds = 60
        let report = World(of: SimulatedReplica.self, seed: seed, settings: settings).run()
        #expect(report.violations.map { $0.text(report.history) } == [])
        guard Seeds.areOwn else { return }
        #expect(report.faults[.cleanStop] > 0 && (members == 1 || report.faults[.lostEnd] > 0))
    }

    private func longWorld(
        _ seed: UInt64, faults: Bool, leavesTicksOut: Bool
    ) -> SimulationReport {
        var settings = SimulationSettings(members: 3)
        settings.makeLong(seed: seed)
        (settings.chaosSeconds, settings.leavesTicksOut) = (600, leavesTicksOut)
        if !faults { settings.faults = [] }
        return World(of: SimulatedReplica.self, seed: seed, settings: settings).run()
    }

    /// A world that leaves no ticks out says so if one comes to something that could have been.
    @Test(arguments: Seeds.of(1...8))
    func doesNothingInTicksThatAreLeftOut(seed: UInt64) {
        let report = longWorld(seed, faults: true, leavesTicksOut: false)
        #expect(report.violations.map { $0.text(report.history) } == [])
    }

    @Test(arguments: Seeds.of(1...4))
    func passesQuietHoursInAFewSteps(seed: UInt64) {
        let quick = longWorld(seed, faults: false, leavesTicksOut: true)
        let slow = longWorld(seed, faults: false, leavesTicksOut: false)
        #expect((quick.violations + slow.violations).map(\.name) == [])
        #expect(quick.events < slow.events / 2)
        #expect(quick.operations > slow.operations / 3)
    }

    @Test func doesTheSameForTheSameSeed() {
        #expect(report(9, members: 3).traceHash == report(9, members: 3).traceHash)
    }
}
