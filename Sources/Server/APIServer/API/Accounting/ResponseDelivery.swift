import Registry
import Synchronization

/// The memory and the seats that a response holds until its client has received it.
///
/// A response waits for memory only before it is executed, so one that has begun depends on its client alone.
package final class ResponseDelivery: Sendable {
    static let limits: UserLedger.Limits = UserLedger.Limits(
        userMax: 32 << 20, tenantMax: 128 << 20, scarceFrom: 128 << 20, guaranteed: 4 << 20)
    /// What a list or the beginning of a watch holds besides its current part: a page, a compressor and socket buffers.
    static let reservedBytes: Int = 1 << 20
    /// Smaller parts are not counted.
    static let countedBytesMin: Int = 16 * 1024

    private struct State {
        var reservation: UserPool.Share?
        var part: UserPool.Share?
        /// Of a request whose body may arrive for as long as the response lasts.
        var unread: UserPool.Share?
        weak var slot: (any RequestSlot)?
    }

    private let memory: UserPool
    private let account: UserAccount
    private let state: Mutex<State>

    init(_ memory: UserPool, _ account: UserAccount, reservation: UserPool.Share?, slot: (any RequestSlot)?) {
        self.memory = memory
        self.account = account
        state = Mutex(State(reservation: reservation, slot: slot))
    }

    package var holdsScarceMemory: Bool {
        state.withLock { $0.reservation != nil || $0.part != nil } && memory.isScarce(for: account)
    }

    /// Leaves the seats to others. The user's memory limits the number of responses that continue without seats.
    package func clientIsSlow() { state.withLock { $0.slot }?.release() }

    var isOverdrawn: Bool { memory.isOverdrawn(account) }

    /// Counts the part that is being sent, in place of the previous one.
    func count(partBytes: Int) {
        let share = partBytes < Self.countedBytesMin ? nil : memory.charge(partBytes, to: account)
        state.withLock { $0.part = share }
    }

    fileprivate func hold(unread: UserPool.Share) { state.withLock { $0.unread = unread } }

    func endReservation() { state.withLock { $0.reservation = nil } }
}

private struct CountingWriter: BodyWriter {
    let body: any BodyWriter
    let delivery: ResponseDelivery

    func write(_ bytes: [UInt8]) async throws {
        delivery.count(partBytes: bytes.count)
        defer { delivery.count(partBytes: 0) }
        try await body.write(bytes)
    }
}

extension APIResponse {
    /// Charges the body to its user until the client has received it.
    mutating func charge(to memory: UserPool, _ place: RequestSeats) {
        if case .bytes(let bytes) = body {
            guard bytes.count >= ResponseDelivery.countedBytesMin else { return }
            delivery = ResponseDelivery(memory, place.account, reservation: nil, slot: nil)
            delivery?.count(partBytes: bytes.count)
            return
        }
        // A connection to a pod may be idle for hours.
        let reservation = isLongRunning ? nil : place.reservation
        let delivery = delivery ?? ResponseDelivery(memory, place.account, reservation: reservation, slot: place.slot)
        self.delivery = delivery
        guard case .stream(let write) = body else { return }
        if let unread = place.unread { delivery.hold(unread: unread) }
        body = .stream { try await write(CountingWriter(body: $0, delivery: delivery)) }
    }

    /// Lets a watch charge its events itself. Call before the watch may become the stream of a WebSocket.
    mutating func chargeWatch(to memory: UserPool, _ place: RequestSeats) {
        guard case .watch(let feed) = body else { return }
        let delivery = ResponseDelivery(memory, place.account, reservation: place.reservation, slot: place.slot)
        self.delivery = delivery
        feed.charge(delivery)
    }
}
