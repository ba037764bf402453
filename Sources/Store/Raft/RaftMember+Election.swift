// Elections (3.4, 3.6), with pre-vote (9.6): who could not win does not raise its term.

extension RaftMember {
    enum Campaign {
        case preVote
        case vote
        /// The leader asked for it: at once, and although there is a leader.
        case transfer
    }

    /// A voter campaigns, and so does one that only the latest membership leaves out, as long as
    /// that is not known to be committed: it may be the only one that has it, and then the only one
    /// that can win. Its own vote does not count (4.2.2).
    var mayCampaign: Bool {
        guard !membership.isVoter(id), log.membershipIndex > committed else {
            return membership.isVoter(id)
        }
        return log.membership(before: log.membershipIndex).isVoter(id)
    }

    /// Whether a leader sent a message within an election timeout.
    var hearsFromLeader: Bool {
        isLeader || leader != nil && electionTicksPassed < configuration.electionTicks
    }

    mutating func campaign(_ campaign: Campaign, _ actions: inout RaftActions) {
        failReads(&actions)
        if campaign == .preVote {
            preVotes = MemberMap()
            become(.preCandidate, &actions)
        } else {
            let candidacy = drawTerm()
            guard candidacy < Term.limit else { return }
            persist(HardState(term: candidacy, vote: id), &actions)
            votes = MemberMap()
            become(.candidate, &actions)
        }
        drawElectionTimeout()
        for voter in membership.members where voter != id && membership.isVoter(voter) {
            if campaign == .preVote {
                send(.preVote(last: log.last), to: voter, &actions)
            } else {
                // Not before the vote for ourselves is on disk: it counts like any other.
                let vote = RaftMessage.Body.vote(last: log.last, isTransfer: campaign == .transfer)
                sendAfterWrite(vote, to: voter, &actions)
            }
        }
        if campaign == .preVote { count(preVote: true, of: id, &actions) } else { count(vote: true, of: id, &actions) }
    }

    /// A process that has known no leader may run on an old disk image, or be elected by one. It skips a random number
    /// of terms, so that its entries cannot pass for those of a term that the image has forgotten.
    private mutating func drawTerm() -> Term {
        guard configuration.termsSkippedMax > 0, !hasKnownLeader, !isOnlyVoter, term > .none else { return term.next }
        return Term(term.number + 2 + random.next() % configuration.termsSkippedMax)
    }

    mutating func count(preVote: Bool, of voter: MemberID, _ actions: inout RaftActions) {
        guard membership.isVoter(voter) else { return }
        // The first answer counts: a repeated one says the same.
        if preVotes[voter] == nil { preVotes[voter] = preVote }
        guard let isWon = outcome(of: preVotes) else { return }
        if isWon { campaign(.vote, &actions) } else { follow(nil, in: term, &actions) }
    }

    /// A vote still counts after the election timeout, as long as the term lasts: the voter's disk may be slow.
    mutating func count(vote: Bool, of voter: MemberID, _ actions: inout RaftActions) {
        guard membership.isVoter(voter), var ballot = votes else { return }
        if ballot[voter] == nil { ballot[voter] = vote }
        votes = ballot
        guard let isWon = outcome(of: ballot) else { return }
        if isWon { lead(&actions) } else if role == .candidate { follow(nil, in: term, &actions) }
    }

    /// Whether a quorum agrees; nil while that depends on missing answers.
    private func outcome(of ballot: MemberMap<Bool>) -> Bool? {
        if membership.hasQuorum(where: { ballot[$0] == true }) { return true }
        return membership.hasQuorum(where: { ballot[$0] != false }) ? nil : false
    }

    /// The term has a leader.
    mutating func endElection() {
        votes = nil
        ticksForOtherDisks = 0
        hasKnownLeader = true
    }

    /// Whether a log with this last entry has everything that this member's log has. If a majority agrees, it has
    /// everything committed (3.6.1).
    private func isComplete(_ last: EntryID) -> Bool { last >= log.last }

    func respondToPreVote(of message: RaftMessage, last: EntryID, _ actions: inout RaftActions) {
        let candidacy = message.term.next
        let isGranted = !hearsFromLeader && !isWritingHardState && candidacy > term && isComplete(last)
        send(.preVoteResponse(candidacy: candidacy, isGranted: isGranted), to: message.from, &actions)
    }

    mutating func respondToVote(of candidate: MemberID, last: EntryID, _ actions: inout RaftActions) {
        let isFree = hardState.vote == nil && leader == nil
        let isGranted = (isFree || hardState.vote == candidate) && isComplete(last)
        if isGranted {
            if hardState.vote != candidate {
                persist(HardState(term: term, vote: candidate), &actions)
            }
            drawElectionTimeout()
        }
        // A vote that the disk forgot could be given twice.
        sendAfterWrite(.voteResponse(isGranted: isGranted), to: candidate, &actions)
    }
}
