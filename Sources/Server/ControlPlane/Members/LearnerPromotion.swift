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

    var services: [Service] { [Service(on: .everyMember) { await promoteThisMember() }] }

    private func promoteThisMember() async {
        while true {
            if let status = store.memberStatus, let me = status.members.first(where: { $0.number == status.me }) {
                if me.isEstablishedVoter { return }
                await promote(me.number)
            }
            do { try await time.sleep(for: Self.interval) } catch { return }
        }
    }

    private func promote(_ learner: UInt64) async {
        do throws(MemberChangeRefusal) { try await store.change(.promote(learner)) } catch { return }
    }
}
