package import Raft
package import StoreCore

// Members that are restored separately from one file get the same cluster ID and member IDs at each restore. So each
// also gets a random number, and members pass on all numbers that they know. Any two quorums have a member in common,
// so the histories of two restores always disagree about a number.

extension IdentityFile {
    /// By member: the number of its restore. Empty for a member that has founded its cluster, whose incarnations have
    /// another meaning.
    package var restores: [MemberID: UInt64] { incarnation == 0 ? incarnations : [:] }

    /// Marks a member that is restored separately from the others.
    package mutating func markRestored(as number: UInt64) {
        precondition(incarnation == 0, "a restored member founds no cluster")
        incarnations = [member: number]
    }
}

extension MemberLoop {
    /// Whether a frame belongs to this member's restore, and all that it says about that is on disk. The sender repeats
    /// a frame that is dropped.
    mutating func acceptRestores(of frame: PeerFrame) -> Bool {
        guard !frame.restores.isEmpty, identity.incarnation == 0 else { return true }
        let sender: MemberID = frame.message.from
        guard frame.restores.allSatisfy({ identity.incarnations[$0] ?? $1 == $1 }) else {
            if frame.message.isFromLeader {
                halt(.otherRestore(leader: sender))
            } else if membersOfOtherRestores.count < PeerFrame.restoresMax,
                membersOfOtherRestores.insert(sender).inserted
            {
                perform(.reportOtherRestore(sender))
            }
            return false
        }
        let known: [MemberID: UInt64] = identity.incarnations.merging(frame.restores) { own, _ in own }
        guard known.count <= PeerFrame.restoresMax else { return false }
        guard known.count > identity.incarnations.count else { return !isWritingIdentity }
        identity.incarnations = known
        writeIdentity(then: .nothing)
        return false
    }
}
