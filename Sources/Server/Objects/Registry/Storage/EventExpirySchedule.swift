package import Store
package import StoreCore

/// Decides when the leader takes a step of ``EventExpiry``. Every member counts the ticks since the last step, so a new
/// leader continues the count.
package struct EventExpirySchedule: Sendable {
    package static let ticksPerLifetime: Int = EventExpiry.steps * ticksPerStep
    private static let ticksPerStep: Int = 4

    private let expiry: EventExpiry
    private var lastStep: Revision?
    private var ticks: Int = 0

    package init(of store: Store) { expiry = EventExpiry(of: store) }

    package mutating func tick(isLeader: Bool) async throws(StoreError) {
        let step = try expiry.lastStep()
        ticks = step == lastStep ? ticks + 1 : 0
        lastStep = step
        guard isLeader, ticks >= Self.ticksPerStep else { return }
        ticks = 0
        try await expiry.stepPassed()
        lastStep = try expiry.lastStep()
    }
}
