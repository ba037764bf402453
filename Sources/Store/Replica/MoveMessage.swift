package import Raft

/// A member's request to continue at another address, or what the others say about the process at an address.
package struct MoveMessage: Sendable, Equatable {
    package enum Kind: UInt64, Sendable {
        case request = 1
        /// From the leader: the address is committed.
        case recorded
        /// From a member without a leader: its own settings have this address too.
        case configured
        /// Another copy of the data directory has the member's ID.
        case refused
        /// Shows the member that others can reach the address.
        case probe
        /// From the leader: the member's removal is committed.
        case removed
    }

    package var kind: Kind
    /// The address of the process that the message is about.
    package var address: String
    /// In a request: the last entry of the member's log.
    package var last: EntryID
    /// In a request: no probe has arrived at the address yet. Earlier versions ask for none.
    package var needsProbe: Bool

    package init(_ kind: Kind, address: String, last: EntryID = .zero, needsProbe: Bool = false) {
        self.needsProbe = needsProbe
        self.kind = kind
        self.address = address
        self.last = last
    }

    init(_ fields: PeerFields) throws(PeerFrameError) {
        guard let kind = Kind(rawValue: fields.context), !fields.address.isEmpty else {
            throw PeerFrameError(offset: 0)
        }
        self.init(
            kind, address: String(decoding: fields.address, as: UTF8.self), last: fields.position,
            needsProbe: fields.yes)
    }

    func write(to fields: inout PeerFields) {
        fields.kind = PeerKind.move.rawValue
        fields.context = kind.rawValue
        fields.address = Array(address.utf8)
        fields.position = last
        fields.yes = needsProbe
    }
}
