import Logging
import Registry

extension Service {
    /// Finds out whether this member is cut off from the cluster, and logs each change.
    static func probingReads(of registry: Registry, whenCutOff: @escaping @Sendable () -> Void) -> Service {
        Service(on: .everyMember) {
            let logger = Logger(label: "store")
            await registry.probeReads { problem in
                guard let problem else { return logger.notice("reads are confirmed again, and watches are served") }
                logger.warning("this server is not ready, and ends its watches: \(problem)")
                whenCutOff()
            }
        }
    }
}
