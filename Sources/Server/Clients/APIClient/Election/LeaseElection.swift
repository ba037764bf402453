import APIErrors
import Kubernetes
public import Logging

/// Holds a Lease of kube-system whenever no other program does.
public struct LeaseElection: Sendable {
    private let client: any APIClient
    private let time: any TimeSource
    private let logger: Logger
    private let name: String
    private let identity: String

    private static let namespace = "kube-system"

    /// - Parameters:
    ///   - name: The Lease's, such as `kube-scheduler`.
    ///   - identity: Different for each process.
    public init(client: any APIClient, time: any TimeSource, logger: Logger, name: String, identity: String) {
        (self.client, self.time, self.logger) = (client, time, logger)
        (self.name, self.identity) = (name, identity)
    }

    /// Runs until the task is cancelled, and then gives the Lease back.
    ///
    /// - Parameter change: Called with whether this process holds the Lease, when that changes.
    public func run(_ change: @Sendable (Bool) -> Void) async {
        var claim = LeaseClaim(namespace: Self.namespace, name: name, identity: identity)
        var isHeld = false
        while !Task.isCancelled {
            await step(&claim)
            if claim.isHeld(uptime: time.uptime) != isHeld {
                isHeld.toggle()
                logger.info("\(isHeld ? "holding" : "lost") the lease \(name)")
                change(isHeld)
            }
            do { try await time.sleep(for: LeaseClaim.retryInterval) } catch { break }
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
        var claim = LeaseClaim(namespace: Self.namespace, name: name, identity: identity)
        do throws(APIError) {
            guard let found = try await find(), let lease = claim.released(found, now: time.now) else { return }
            _ = try await client.update(lease)
        } catch { logger.info("the lease \(name) ends by itself: \(error.message)") }
    }

    private func find() async throws(APIError) -> CoordinationV1.Lease? {
        do throws(APIError) {
            return try await client.get(CoordinationV1.Lease.self, namespace: Self.namespace, name: name)
        } catch  where error.isNotFound { return nil }
    }
}
