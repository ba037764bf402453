import APIErrors
import Kubernetes
public import Logging
import Timeouts

/// Holds a Lease whenever no other program does.
public struct LeaseElection: Sendable {
    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let settings: LeaseSettings
    private let identity: String

    private var name: String { settings.name }

    /// - Parameter identity: Different for each process.
    public init(
        client: any APIClient, time: any TimeSource, logger: Logger, _ settings: LeaseSettings, identity: String
    ) {
        (self.client, self.time, self.logger) = (client, time, logger)
        (self.settings, self.identity) = (settings, identity)
    }

    /// Runs until the task is cancelled, and then gives the Lease back.
    ///
    /// - Parameter change: Called with whether this process holds the Lease, when that changes.
    public func run(_ change: @Sendable (Bool) -> Void) async {
        var claim = LeaseClaim(settings, identity: identity)
        var isHeld = false
        // Returns how long the next wait may take.
        func report(before wanted: Duration) -> Duration {
            let uptime = time.uptime
            if claim.isHeld(uptime: uptime) != isHeld {
                isHeld.toggle()
                logger.info("\(isHeld ? "holding" : "lost") the lease \(name)")
                change(isHeld)
            }
            return claim.waitMax(wanted, uptime: uptime)
        }
        while !Task.isCancelled {
            let limit = report(before: settings.attemptTimeout)
            let next: LeaseClaim? = await within(limit, sleep: time.sleep) { [claim] in
                var claim = claim
                await step(&claim)
                return claim
            }
            if next == nil, !Task.isCancelled {
                logger.warning("the lease \(name) could not be renewed: the API server did not respond in time")
            }
            claim = next ?? claim
            do { try await time.sleep(for: report(before: settings.retryPeriod)) } catch { break }
        }
        if isHeld { change(false) }
    }

    private func step(_ claim: inout LeaseClaim) async {
        let uptime = time.uptime
        do throws(APIError) {
            let found = try await find()
            guard let lease = claim.next(after: found, uptime: uptime, now: time.now) else { return }
            if found == nil { _ = try await client.create(lease) } else { _ = try await client.update(lease) }
            claim.recordWritten(uptime: uptime)
        } catch  where error.isConflict || error.isAlreadyExists {
            return  // Another program was faster.
        } catch {
            if !Task.isCancelled { logger.warning("the lease \(name) could not be renewed: \(error.message)") }
        }
    }

    /// Gives the Lease back, after what it protects has ended.
    public func release() async {
        guard await within(settings.attemptTimeout, sleep: time.sleep, { await giveBack() }) == nil else { return }
        logger.info("the lease \(name) ends by itself: the API server did not respond in time")
    }

    private func giveBack() async {
        var claim = LeaseClaim(settings, identity: identity)
        do throws(APIError) {
            guard let found = try await find(), let lease = claim.released(found, now: time.now) else { return }
            _ = try await client.update(lease)
        } catch { logger.info("the lease \(name) ends by itself: \(error.message)") }
    }

    private func find() async throws(APIError) -> CoordinationV1.Lease? {
        do throws(APIError) {
            return try await client.get(CoordinationV1.Lease.self, namespace: settings.namespace, name: name)
        } catch  where error.isNotFound { return nil }
    }
}
