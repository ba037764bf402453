import APIClient
import FakeAPI
import Logging
import Synchronization
import Testing

@Suite("A lease election")
struct LeaseElectionTests {
    @Test(
        "reports the loss of the lease ten seconds after its last renewal, while a request hangs",
        arguments: ["get", "update"])
    func hangingRequest(verb: String) async {
        let time = ManualTime()
        let api = FakeAPI(time: time)
        let changes = Mutex<[Bool]>([])
        let election = LeaseElection(
            client: api, time: time, logger: Logger(label: "test"), LeaseSettings(name: "it"), identity: "me")
        let running = Task { await election.run { isHeld in changes.withLock { $0.append(isHeld) } } }
        #expect(await eventually { changes.withLock { $0 } == [true] })
        api.stall(verb, "leases")
        // A pause, an attempt that is abandoned, a pause, and the rest of the ten seconds.
        for seconds in [2, 5, 2, 1] {
            #expect(await eventually { time.sleepEnds == [time.uptime + .seconds(seconds)] })
            #expect(changes.withLock { $0 } == [true])
            time.advance(by: .seconds(seconds))
        }
        #expect(await eventually { changes.withLock { $0 } == [true, false] })
        running.cancel()
        await running.value
    }
}
