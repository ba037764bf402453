import APIClient
import Store

/// Makes learners voters. The store refuses a learner that has not caught up, so requests are repeated.
///
/// A learner asks for its own promotion, after its whole start has succeeded. A member that catches up and then fails
/// on one of its flags therefore never counts toward the quorum.
struct LearnerPromotion: Sendable {
    let store: Store
    let time: SystemTime

    private static let interval = Duration.milliseconds(250)
    /// Earlier versions do not ask. The leader promotes a learner that has responded for so many seconds.
    private static let unaskedSeconds = 30

    var services: [Service] {
        [Service(on: .everyMember) { await promoteThisMember() }, Service(on: .leader) { await promoteOthers() }]
    }

    private func promoteThisMember() async {
        while true {
            if let status = store.memberStatus, let me = status.members.first(where: { $0.number == status.me }) {
                if me.isEstablishedVoter { return }
                await promote(me.number)
            }
            do { try await time.sleep(for: Self.interval) } catch { return }
        }
    }

    private func promoteOthers() async {
        var secondsHeard: [UInt64: Int] = [:]
        while true {
            do { try await time.sleep(for: .seconds(1)) } catch { return }
            let heard = (store.memberStatus?.members ?? []).filter { !$0.isVoter && $0.progress?.isHeard == true }
            secondsHeard = Dictionary(
                uniqueKeysWithValues: heard.map { ($0.number, secondsHeard[$0.number, default: 0] + 1) })
            for (learner, seconds) in secondsHeard where seconds >= Self.unaskedSeconds { await promote(learner) }
        }
    }

    private func promote(_ learner: UInt64) async {
        do throws(MemberChangeRefusal) { try await store.change(.promote(learner)) } catch { return }
    }
}
