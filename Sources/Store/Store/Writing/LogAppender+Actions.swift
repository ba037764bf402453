internal import Raft
internal import Replica
internal import StoreCore
internal import Synchronization

// What the member's loop wants done, with the server's files and callbacks.

extension LogAppender {
    private static var chunkBytes: Int { 512 * 1024 }

    private var snapshotFiles: SnapshotFiles { SnapshotFiles(directory: directory, disk: disk) }

    /// Does what the loop wants, in order, until it wants nothing more.
    mutating func performActions() throws(StoreError) {
        while !loop.actions.isEmpty {
            for action in loop.removeActions() { try perform(action) }
        }
    }

    /// An error has kept a call from completing: no other call follows. Returns whether the member restarts with a
    /// new ID; else the process has to end.
    mutating func restarts(after error: StoreError) -> Bool {
        let restarts = loop.handleFailure(error, replica)
        if !restarts { loop.requestLeadershipTransfer(replica) }
        do throws(StoreError) { try performActions() } catch { return false }
        return restarts
    }

    private mutating func perform(_ action: MemberLoop.Action) throws(StoreError) {
        switch action {
        case .send(let frame, let member, let address):
            cluster?.options.send(frame.encoded(), member.number, address)
        case .writeIdentity(let identity):
            try IdentityFiles(directory: directory, disk: disk).write(identity)
            loop.identityWritten(replica)
        case .removeDamagedLogs: try DamagedLog(directory: directory, disk: disk).removeEarlier()
        case .restart: cluster?.options.onMemberIDAbandoned()
        case .stop: cluster?.options.onRemoved()
        case .stopAsCopy: cluster?.options.onCopyRefused()
        case .halt(.clusterExists): cluster?.options.onHalt(.clusterExists)
        case .halt(.otherHistory(let leader, let index)):
            cluster?.options.onHalt(.otherHistory(leader: name(of: leader), index: index.number))
        case .halt(.otherRestore(let leader)): cluster?.options.onHalt(.otherRestore(leader: name(of: leader)))
        case .reportOtherRestore(let member): cluster?.options.onOtherRestore(name(of: member))
        case .reportLostEntries(let member): cluster?.options.onLostEntries(name(of: member))
        case .fail(let error): throw error
        case .retryDisk: maintenance.prepareNext()
        case .sendParts(let member):
            let parts = try SnapshotSender.parts(files, writtenEnd: replica.writtenEnd, seals: replica.seals)
            if !parts.isEmpty { send(.snapshot(envelope(to: member), .parts(parts))) }
        case .sendChunk(let part, let offset, let member): try sendChunk(of: part, from: offset, to: member)
        case .findParts(let source):
            // Without a list of the parts that an earlier attempt has left, all are fetched again.
            let complete: Set<SnapshotPart>
            do throws(StoreError) { complete = try snapshotFiles.completeParts() } catch { complete = [] }
            loop.fetchSnapshot(from: source, complete: complete, replica)
        case .snapshot(let action): try perform(action)
        case .reportDamage(let file, let damage, let remedy):
            shared.damageFound.add(1, ordering: .relaxed)
            options.onDamage(StoreDamage(file: file, damage: damage, remedy: .init(remedy)))
        case .reportFatal(let error): options.onFatalError(error)
        case .reportDifference(let finding, let successor):
            shared.differencesFound.add(1, ordering: .relaxed)
            cluster?.options.onDifference(StoreDifference(finding, successor: successor, replica.members))
        case .reportRejoin(let outgoing, let request):
            cluster?.options.onRejoin(outgoing.number, request.member.number, request.name)
        case .reportMove(let member, let earlier, let address):
            cluster?.options.onMove(
                MemberMove(
                    name: earlier.name, isThisMember: member == replica.id, from: earlier.peer, to: address))
        }
    }

    private func name(of member: MemberID) -> String { replica.members.addresses[member]?.name ?? "\(member)" }

    // MARK: Snapshots

    private mutating func sendChunk(of part: SnapshotPart, from offset: Int, to member: MemberID) throws(StoreError) {
        do throws(StoreError) {
            let chunk = try SnapshotSender.chunk(
                of: part, from: offset, bytesMax: Self.chunkBytes, files,
                writtenEnd: replica.writtenEnd)
            send(.snapshot(envelope(to: member), chunk))
        } catch {
            guard case .damaged = error else { throw error }
            loop.handleDamage(error, replica)
        }
    }

    private mutating func perform(_ action: SnapshotReceiver.Action) throws(StoreError) {
        switch action {
        case .make(let part):
            do throws(StoreError) { try snapshotFiles.make(part) } catch {
                guard error.isDiskFull else { throw error }
                return loop.cancelSnapshot()
            }
        case .write(let part, let offset, let bytes):
            try snapshotFiles.write(bytes, of: part, at: offset)
        case .keep(let part): try snapshotFiles.keep(part)
        case .discard(let part): try snapshotFiles.discard(part)
        case .install(let parts): try install(parts)
        case .send: break
        }
        loop.completed(action, replica)
    }

    private mutating func install(_ parts: [SnapshotPart]) throws(StoreError) {
        let files = snapshotFiles
        let incoming: IncomingFiles?
        do throws(StoreError) { incoming = try IncomingFiles(parts, files) } catch { incoming = nil }
        guard let incoming, let log = loop.fetchedLog(of: parts, incoming, replica) else {
            for part in parts { try files.discard(part) }
            return
        }
        try files.append(log.vote, to: log.lastPart, at: log.voteOffset)
        try files.install(log.installation)
        loop.end()
        cluster?.options.onSnapshotReady()
    }
}

extension LogFiles: MemberFiles {
    var sequences: [UInt32] { segments.segments.map(\.sequence) }
    func name(of sequence: UInt32) -> String { segments[sequence]?.path ?? "segment \(sequence)" }
    func withCheckpoint(_ body: (RawSpan) -> Void) {}
}

extension StoreDamage.Remedy {
    fileprivate init(_ remedy: MemberLoop.DamageRemedy) {
        self =
            switch remedy {
            case .rejoin(let member): .rejoin(number: member.number)
            case .none: .none
            case .anotherDisk(let rejoins): .anotherDisk(exchanges: rejoins)
            }
    }
}

extension StoreDifference {
    fileprivate init(_ finding: StateFinding, successor: MemberID?, _ members: ClusterMembers) {
        self =
            switch finding {
            case .thisMemberDiffers(let found):
                .thisMember(
                    revision: found.revision, sum: found.own, majority: found.majority,
                    successor: successor?.number)
            case .memberDiffers(let member, let found):
                .member(
                    member.number, name: members.addresses[member]?.name ?? "",
                    revision: found.revision, sum: found.own, majority: found.majority)
            case .indexChanged(let revision): .index(revision: revision)
            case .noMajority(let revision, let sums):
                .noMajority(
                    revision: revision,
                    sums: Dictionary(uniqueKeysWithValues: sums.map { ($0.key.number, $0.value) }))
            }
    }
}
