import APIClient
import CommandSupport
import Glibc
import Joining
import Logging
import Peers
import Posix
import Store
import StoreCore
import Synchronization
import Transport

/// Holds the store once it is open.
final class OpenedStore: Sendable {
    private let store = Mutex<Store?>(nil)
    var opened: Store? { store.withLock { $0 } }
    func put(_ opened: Store) { store.withLock { $0 = opened } }

    /// Returns a member's name, or its number if the store does not know the member.
    func name(ofMember number: UInt64) -> String {
        let known = opened?.memberStatus?.members.first { $0.number == number }
        return known?.name ?? "\(number)"
    }
}

/// Connects a member's store with those of other members: transports frames, and admits new members. Does not
/// exist for a member without others.
struct ClusterNetwork: Sendable {
    let joinServer: JoinServer
    let network: PeerNetwork
    let contacts: PeerContacts = PeerContacts()
    private let plan: ClusterPlan
    private let store: OpenedStore

    /// Nil if no other members are expected.
    init?(_ settings: Settings, _ identity: ClusterIdentity, _ time: SystemTime) throws {
        guard settings.cluster.opensPeerPort else { return nil }
        let (plan, store) = (settings.cluster, OpenedStore())
        (self.plan, self.store) = (plan, store)
        joinServer = try JoinServer(
            settings, identity, time, StoredJoinTokens(store: store)
        ) { request, token throws(JoinRefusal) in
            guard let opened = store.opened else { throw .notNow("the member is starting") }
            return try await JoinAuthorizer(plan: plan, store: opened).admit(request, by: token)
        }
        network = try PeerNetwork(
            PeerNetworkConfiguration(settings, identity, store, contacts, joinServer: joinServer),
            receive: { store.opened?.receive(frame: $0, from: $1) },
            unreachable: { store.opened?.reportUnreachable($0) })
    }

    /// Listens for other members.
    func start() async throws {
        do throws(ListenError) { _ = try await network.start() } catch {
            throw SettingError("--peer-listen", address: "\(plan.listenHost):\(plan.listenPort)", error)
        }
    }

    /// Returns the store's options for its cluster.
    ///
    /// - Parameters:
    ///   - joined: The details from the member that admitted this one; nil if it did not join through another
    ///     member.
    ///   - hasStore: Whether a store exists already, which contains this information.
    func options(
        joined: [UInt8]?, hasStore: Bool, onLeadership: @escaping @Sendable (Bool) -> Void
    ) throws -> ClusterOptions {
        // A store knows where this member is, unless a flag says something else.
        let address = plan.isAddressGiven || !hasStore ? plan.advertised : ""
        let me = ClusterOptions.InitialMember(name: plan.name, peerAddress: address)
        let beginning: ClusterOptions.Beginning
        switch plan.start {
        case .alone: beginning = .newCluster([me])
        case .join where hasStore: beginning = .newCluster([me])
        case .new(let cluster):
            beginning = .newCluster(
                cluster.members.map {
                    .init(name: $0.name, peerAddress: $0.address.description)
                })
        case .join(let joinAddress):
            guard let details = try joined.map({ try JoinDetails(text: $0) }) else {
                throw JoinError(
                    joinAddress: joinAddress,
                    reason: "\(plan.name) is a member already, and the data directory has nothing of it. "
                        + "Start it with the flags of its first start; or remove it (martlet store member "
                        + "remove \(plan.name)), and join again with an empty data directory")
            }
            beginning = .joining(
                cluster: details.cluster, member: details.member, contacts: details.contacts)
        }
        let network = network
        var options = ClusterOptions(me: me, beginning: beginning) { frame, member, address in
            network.send(frame, to: member, at: address)
        }
        if let timeout = plan.electionTimeout {
            options.electionTicks = Int((timeout / options.tickInterval).rounded())
        }
        options.onLeadership = onLeadership
        options.onLeaderChange = { Logger(label: "store").notice("\($0)") }
        options.onRefusedFrame = { Logger(label: "store").warning("\($0)") }
        options.onSnapshotReady = {
            Restart.now(because: "the log of another member takes this one's place")
        }
        options.onMemberIDAbandoned = {
            Restart.now(because: "this member rejoins with a new ID and without its log")
        }
        options.onRemoved = {
            Logger(label: "store").notice(
                """
                this member was removed from the cluster: it ends. To come back, it has to join again with an \
                empty data directory (martlet store member add \(me.name))
                """)
            kill(getpid(), SIGTERM)
        }
        options.onCopyRefused = {
            Logger(label: "store").critical(
                """
                --data-dir: another copy of this directory is the member \(me.name), and two copies must not vote. To \
                add this machine, empty the directory and use the flags that martlet store member add NEW-NAME prints
                """)
            ProcessEnd.now(status: 64)
        }
        options.onHalt = { halt in
            let end = CommandError(ofServer: halt.refusal(member: me.name))
            Logger(label: "store").critical("\(end)")
            ProcessEnd.now(status: end.status.rawValue)
        }
        options.onLostEntries = { name in
            Logger(label: "store").error(
                "member \(name) has lost writes that it acknowledged, and gets them again: never revert a member's disk"
            )
        }
        options.onOtherRestore = { name in
            Logger(label: "store").error(
                "member \(name) comes from another restore than this one, and is ignored: restore all members at once")
        }
        options.onDifference = { [store] in
            Logger(label: "store").error("\($0.text(name: store.name(ofMember:)))")
        }
        options.onRejoin = { _, _, name in
            Logger(label: "store").notice("member \(name) rejoins with a new ID, as its log was damaged or differed")
        }
        options.onMove = { move in
            let text =
                move.isThisMember
                ? "this member has moved from \(move.from) to \(move.to): it waits until the leader has recorded that. "
                    + "If the others have no quorum, start all members with the new addresses in --initial-cluster"
                : "member \(move.name) has moved from \(move.from) to \(move.to), which is recorded"
            Logger(label: "store").notice("\(text)")
        }
        return options
    }

    /// Delivers frames to the store from now on.
    func connect(_ opened: Store) { store.put(opened) }
}

/// The information that a new member needs to find the others, as lines of text.
struct JoinDetails: Equatable {
    var cluster: UInt64
    var member: UInt64
    var contacts: [UInt64: ClusterOptions.InitialMember]

    struct Unreadable: Error, CustomStringConvertible {
        let description =
            "pki/joined does not say where the other members are: empty the data directory, and join again with a new "
            + "token (martlet store member add NAME)"
    }

    init(cluster: UInt64, member: UInt64, contacts: [UInt64: ClusterOptions.InitialMember]) {
        (self.cluster, self.member, self.contacts) = (cluster, member, contacts)
    }

    var text: [UInt8] {
        var lines = ["cluster \(cluster)", "member \(member)"]
        for (number, contact) in contacts.sorted(by: { $0.key < $1.key }) {
            lines.append("contact \(number) \(contact.name) \(contact.peerAddress)")
        }
        return Array(lines.joined(separator: "\n").utf8)
    }

    /// - Throws: ``Unreadable``.
    init(text: [UInt8]) throws(Unreadable) {
        var (cluster, member): (UInt64?, UInt64?) = (nil, nil)
        contacts = [:]
        for line in String(decoding: text, as: UTF8.self).split(separator: "\n") {
            let words = line.split(separator: " ").map(String.init)
            switch (words.first, words.count) {
            case ("cluster", 2): cluster = UInt64(words[1])
            case ("member", 2): member = UInt64(words[1])
            case ("contact", 4):
                guard let number = UInt64(words[1]) else { throw Unreadable() }
                contacts[number] = .init(name: words[2], peerAddress: words[3])
            // A stored membership can lack the address of a member that began alone. Its heartbeats have one.
            case ("contact", 2): continue
            default: throw Unreadable()
            }
        }
        guard let cluster, let member else { throw Unreadable() }
        (self.cluster, self.member) = (cluster, member)
    }
}
