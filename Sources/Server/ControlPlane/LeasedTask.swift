import APIClient
import Logging
import PKI

/// Work that one program of a cluster does at a time, be it Martlet's or Kubernetes': the one that holds a Lease.
package struct LeasedTask: Sendable {
    let client: any APIClient
    let time: any TimeSource
    /// The one of the program that does the work in Kubernetes.
    let lease: LeaseSettings
    /// The name of this machine.
    let holder: String
    let work: @Sendable () async -> Void

    package init(
        client: any APIClient, time: any TimeSource, lease: LeaseSettings, holder: String,
        work: @escaping @Sendable () async -> Void
    ) {
        self.client = client
        self.time = time
        self.lease = lease
        self.holder = holder
        self.work = work
    }

    /// Runs until cancelled. Returns after the work has ended and the Lease is given back.
    package func run() async {
        let (leads, leading) = AsyncStream.makeStream(of: Bool.self)
        let election = LeaseElection(
            client: client, time: time, logger: Logger(label: "leases"), lease,
            identity: "\(holder)_\(SecureRandom.uuid())")
        await withDiscardingTaskGroup { group in
            group.addTask {
                await election.run { leading.yield($0) }
                leading.finish()
            }
            group.addTask {
                await LeaderTask(leads: leads, work: work).run()
                // This task may be cancelled, and others need not wait for the Lease.
                await Task { await election.release() }.value
            }
        }
    }
}
