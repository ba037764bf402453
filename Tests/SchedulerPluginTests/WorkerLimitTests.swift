@testable import StrategyHost
import Testing

@Suite struct TheLimitsOfAWorker {
    /// Returns the time after which a call is given up.
    func timeout(isActive: Bool, cpuMilliseconds: (_ tick: Int) -> Int) -> Duration {
        var timer = CallTimer()
        var ticks = 0
        while !timer.exceeds(WorkerStrategy.callDurationMax) {
            ticks += 1
            timer.tick(ProcessUsage(isActive: isActive, cpuTime: .milliseconds(cpuMilliseconds(ticks))))
        }
        return CallTimer.interval * ticks
    }

    @Test func loopsAndSleepsEndWithinASecond() {
        #expect(timeout(isActive: true) { 25 * $0 } < .seconds(1))
        #expect(timeout(isActive: false) { _ in 0 } < .seconds(1))
    }

    @Test func aBusyOrPausedMachineIsNoHang() {
        #expect(timeout(isActive: true) { _ in 9000 } == CallTimer.waitMax)
        #expect(timeout(isActive: true) { $0 < 5 ? 0 : 9000 } == CallTimer.waitMax)
        #expect(timeout(isActive: true) { $0 } > .seconds(18))
    }

    @Test(arguments: ["read x", "network off", "env A=b", "memory 1Mi", "memory 99999999999999999Gi", "sockets"])
    func invalidPermissionsAreRejected(line: String) {
        var permissions = StrategyPermissions()
        let isValid = permissions.add(line[...])
        #expect(!isValid)
    }
}
