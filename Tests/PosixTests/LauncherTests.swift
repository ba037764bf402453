import Glibc
import Testing

@testable import Posix

@Suite("The process that has started this one")
struct LauncherTests {
    @Test("is a shell that does not wait if signals of its terminal are ignored")
    func ignoredSignals() {
        let status = "Name:\tmartlet\nSigBlk:\t0000000000000000\nSigIgn:\t0000000000001006\nSigCgt:\t0000000000000002\n"
        #expect(Launcher.ignoredSignals(in: Array(status.utf8)) == [SIGINT, SIGQUIT, SIGPIPE])
        #expect(Launcher.ignoredSignals(in: []) == [])
    }
}

@Suite("Signals")
struct SignalRelayTests {
    @Test("wait until somebody is responsible, and are not handled twice")
    func relay() async {
        let (arrivals, _) = AsyncStream.makeStream(of: Int32.self)
        let relay = SignalRelay(arrivals)
        relay.receive(SIGTERM)
        #expect(await relay.next() == SIGTERM)
        relay.release()
        relay.receive(SIGINT)
        #expect(await relay.next() == SIGINT)
    }
}
