import Kubernetes
import Testing
import Wire

@testable import APIClient

@Suite("A lease that several programs want")
struct LeaseClaimTests {
    private let now = Timestamp(seconds: 1_000_000, nanoseconds: 0)

    private func claim(_ identity: String) -> LeaseClaim {
        LeaseClaim(LeaseSettings(name: "kube-scheduler"), identity: identity)
    }

    /// The Lease as the server returns it.
    private func written(_ lease: CoordinationV1.Lease?, version: Int) throws -> CoordinationV1.Lease {
        var lease = try #require(lease)
        lease.metadata.resourceVersion = "\(version)"
        return lease
    }

    @Test func isTakenWhenThereIsNone() throws {
        var first = claim("a")
        let next = first.next(after: nil, uptime: .seconds(1), now: now)
        let lease = try #require(next)
        #expect(lease.metadata.name == "kube-scheduler")
        #expect(
            (lease.spec.holderIdentity, lease.spec.leaseDurationSeconds, lease.spec.leaseTransitions) == ("a", 15, 0))
        #expect(!first.isHeld(uptime: .seconds(1)))
        first.recordWritten(uptime: .seconds(1))
        #expect(first.isHeld(uptime: .seconds(2)))
        // Others may begin 15 seconds after the last renewal: the holder has stopped before.
        #expect(!first.isHeld(uptime: .seconds(11)))
    }

    @Test func staysWithAHolderThatRenewsIt() throws {
        var (holder, other) = (claim("a"), claim("b"))
        var lease = try written(holder.next(after: nil, uptime: .zero, now: now), version: 1)
        for second in stride(from: 0, to: 60, by: 2) {
            #expect(other.next(after: lease, uptime: .seconds(second), now: now) == nil)
            lease = try written(holder.next(after: lease, uptime: .seconds(second), now: now), version: second + 2)
            #expect(lease.spec.leaseTransitions == 0)
        }
    }

    /// The clocks of the machines may differ, so that the time in the Lease says nothing.
    @Test func goesOnWhenItHasNotChangedForItsDuration() throws {
        var (holder, other) = (claim("a"), claim("b"))
        let old = Timestamp(seconds: 1, nanoseconds: 0)
        let lease = try written(holder.next(after: nil, uptime: .zero, now: old), version: 1)
        #expect(other.next(after: lease, uptime: .seconds(100), now: now) == nil)
        #expect(other.next(after: lease, uptime: .seconds(114), now: now) == nil)
        let next = other.next(after: lease, uptime: .seconds(115), now: now)
        let taken = try #require(next)
        #expect((taken.spec.holderIdentity, taken.spec.leaseTransitions) == ("b", 1))
        // The first holder comes back, and leaves it.
        #expect(try holder.next(after: written(taken, version: 2), uptime: .seconds(200), now: now) == nil)
    }

    @Test func isGivenBackAtTheEnd() throws {
        var (holder, other) = (claim("a"), claim("b"))
        let lease = try written(holder.next(after: nil, uptime: .zero, now: now), version: 1)
        holder.recordWritten(uptime: .zero)
        let back = holder.released(lease, now: now)
        let released = try #require(back)
        #expect(!holder.isHeld(uptime: .zero))
        #expect(
            try other.next(after: written(released, version: 2), uptime: .zero, now: now)?.spec.holderIdentity == "b")
        #expect(other.released(released, now: now) == nil)
    }
}
