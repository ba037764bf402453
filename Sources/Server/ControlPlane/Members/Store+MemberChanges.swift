import Store

extension Store {
    private static let memberChangeTimeout = Duration.seconds(5)
    private static let memberChangeInterval = Duration.milliseconds(20)

    /// Changes the members, after an election or another change that is in progress.
    func changeInTurn(_ wanted: MemberChange) async throws(MemberChangeRefusal) {
        let deadline = ContinuousClock.now + Self.memberChangeTimeout
        while true {
            do throws(MemberChangeRefusal) {
                try await change(wanted)
                return
            } catch {
                guard error.isTemporary, await Self.pause(before: deadline) else { throw error }
            }
        }
    }

    /// Returns the status once the member's addition is committed; nil after the timeout.
    func status(includingCommitted member: UInt64) async -> MemberStatus? {
        let deadline = ContinuousClock.now + Self.memberChangeTimeout
        var addedBy: UInt64?
        repeat {
            guard let status = memberStatus, status.members.contains(where: { $0.number == member }) else { continue }
            let index = addedBy ?? status.lastIndex
            if status.committedIndex >= index { return status }
            addedBy = index
        } while await Self.pause(before: deadline)
        return nil
    }

    /// Returns whether there is time for another attempt.
    private static func pause(before deadline: ContinuousClock.Instant) async -> Bool {
        do { try await Task.sleep(for: memberChangeInterval) } catch { return false }
        return ContinuousClock.now < deadline
    }
}
