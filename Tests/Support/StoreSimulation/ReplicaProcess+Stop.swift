internal import Raft
internal import Replica
internal import StoreCore
internal import StoreSimulator

// A clean stop records the log's end in the identity files, and the next start removes it, as in the server.

extension ReplicaProcess {
    /// Ends the process once everything is written.
    func continueStopping() {
        guard isStopping, !isEnding, !snapshot.isInstalling, commands.isEmpty, identityWork.underway.isEmpty,
            let running, running.replica.isAtRest
        else { return }
        identityWork.isEnding = true
        guard let stopped = running.loop.stoppedIdentity(running.replica), let end = stopped.logEnd,
            disk.byteCount(of: SimulatedFiles.identities[0]) == stopped.encoded().count
        else { return recordStopped(at: nil) }
        overwrite(stopped, .stopped(StoppedLog(file: files.name(of: end.segment), bytes: end.offset)))
    }

    func recordStopped(at end: StoppedLog?) {
        isHalted = true
        out.halt = .stopped(end)
    }

    /// Returns whether the identity files have no end. Otherwise the start continues when it is removed.
    func removeLogEnd() -> Bool {
        guard identity.logEnd != nil else { return true }
        identity.logEnd = nil
        overwrite(identity, .recovered)
        return false
    }

    private func overwrite(_ identity: IdentityFile, _ done: DiskDone) {
        let (first, copy) = (SimulatedFiles.identities[0], SimulatedFiles.identities[1])
        issue(
            [
                .sync(copy), .write(first, offset: 0, identity.encoded()), .sync(first),
                .write(copy, offset: 0, identity.encoded(isCopy: true)), .sync(copy),
            ], done)
    }
}
