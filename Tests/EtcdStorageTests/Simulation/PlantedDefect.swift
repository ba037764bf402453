import Etcd
import StoreCore

@testable import EtcdStorage

/// A wrong decision that the simulation must detect. It is planted by changing the core's state, inputs or actions, so
/// the server has no code for it.
enum PlantedDefect: CaseIterable {
    case skipsProof, provesOnlyTheRevision, trustsSampleWithGap, trustsCompactedSample, ignoresDifferences
    case comparesAcrossConnections
    case catchUpOmitsDeletions, catchUpKeepsHistory
    case watchSkipsRevision, storesAfterGap, keepsSilentWatch, ignoresRefusal
    case readsWithoutAsking, readJoinsEarlierQuestion, readTrustsEarlierProof, writesNoMark, requestsNoProgress
    case acknowledgesEarly, repeatsUnknownWrite, reportsUnknownAsRefused, repeatsWriteWithoutProof, failsAtGoAway
    case skipsAudit, auditsNewestPut

    /// These show only behind a proxy.
    static let ofAudits: [PlantedDefect] = [.skipsAudit, .auditsNewestPut]
    static let anyConnection = -1

    func step(_ core: inout FollowerCore, _ input: FollowerCore.Input, now: Duration) -> [FollowerCore.Action] {
        switch (self, input) {
        case (.readsWithoutAsking, .read(let id)): return [.reply(id, .proceed)]
        case (.acknowledgesEarly, .written(let id, _, .success(let outcome))): return [.reply(id, .finished(outcome))]
        case (.repeatsWriteWithoutProof, .connected(.success(let connection))):
            for (index, waiter) in core.waiting.waiters.enumerated() {
                guard case .send(let id, let number) = waiter.purpose, number > 1 else { continue }
                core.waiting.waiters.remove(at: index)
                return core.step(input, now: now) + [.reply(id, .send(.init(connection: connection, number: number)))]
            }
        case (.readJoinsEarlierQuestion, .revisionRead):
            core.reads.asked += core.reads.later
            core.reads.later = []
        case (.skipsAudit, .tick(.audit)): return []
        case (.auditsNewestPut, .tick(.audit)): core.audit.fact = core.sample.lastPut
        case (.keepsSilentWatch, .tick(.waiters)): core.watch.silentCount = 6
        default: break
        }
        return core.step(changed(input, core), now: now).compactMap { changed($0, core) }
    }

    private func changed(_ input: FollowerCore.Input, _ core: FollowerCore) -> FollowerCore.Input {
        func proven(_ connection: Int) -> FollowerCore.Input {
            .opened(EtcdListing(sample: core.sample, connection: connection))
        }
        switch (self, input, core.phase) {
        case (.skipsProof, .connected(.success(let connection)), _),
            (.provesOnlyTheRevision, .entryRead(.success), .proving(let connection, _)),
            (.trustsCompactedSample, .entryRead(.failure(.compacted)), .proving(let connection, _)):
            return proven(connection)
        case (.trustsSampleWithGap, .connected(.success(let connection)), _) where core.sample.anchor == nil:
            return proven(connection)
        case (.ignoresDifferences, .compared(.success((_, let listing))), .comparing(isAtNewest: false, connection: _)):
            return proven(listing.connection)
        case (.ignoresRefusal, .stored(let revision, .failure), _): return .stored(through: revision, .success(()))
        case (.readTrustsEarlierProof, .revisionRead(let result, _), _): return .revisionRead(result, connection: 0)
        case (.repeatsUnknownWrite, .written(let id, let attempt, .failure(.outcomeUnknown)), _):
            return .written(id, attempt, .failure(.unavailable("lost")))
        case (.failsAtGoAway, .written(let id, let attempt, .failure(.unavailable)), _):
            return .written(id, attempt, .failure(.other("refused")))
        default: return input
        }
    }

    private func changed(_ action: FollowerCore.Action, _ core: FollowerCore) -> FollowerCore.Action? {
        switch (self, action, core.phase) {
        case (.writesNoMark, .writeMark, _), (.requestsNoProgress, .requestProgress, _): nil
        case (.watchSkipsRevision, .follow(.watch(let first, let connection)), _) where connection > 1:
            .follow(.watch(from: first + 1, connection: connection))
        case (.comparesAcrossConnections, .follow(.compare(let revision, _)), _):
            .follow(.compare(at: revision, connection: Self.anyConnection))
        case (.storesAfterGap, .store(let changes, _, let newest), _): .store(changes, after: 0, through: newest)
        case (.catchUpOmitsDeletions, .store(let changes, let previous, let newest), .catchingUp):
            .store(changes.filter { $0.value != nil }, after: previous, through: newest)
        case (.catchUpKeepsHistory, .follow(.compactCopy), _): .follow(.compactCopy(at: 0))
        case (.reportsUnknownAsRefused, .reply(let id, .failed(.outcomeUnknown)), _): .reply(id, .failed(.noLeader))
        default: action
        }
    }
}
