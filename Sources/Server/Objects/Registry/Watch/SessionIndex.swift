import Wire

/// The watches of one kind by what they select, so that a change costs nothing for the watches of other namespaces,
/// names and nodes.
struct SessionIndex {
    /// What all changes that a watch can receive have in common.
    enum Interest: Hashable {
        case all
        case namespace(String)
        /// Without a namespace, the name in any of them.
        case name(String, namespace: String?)
        case node(String)

        init(_ selection: Selection, namespace: String?) {
            if let name = selection.onlyName {
                self = .name(name, namespace: namespace)
            } else if let node = selection.onlyNode {
                self = .node(node)
            } else {
                self = namespace.map(Interest.namespace) ?? .all
            }
        }
    }

    typealias Sessions = [ObjectIdentifier: WatchSession]

    private var sessions: [Interest: Sessions] = [:]
    /// The numbers of watches for which objects have to be read.
    private var counts: (names: Int, nodes: Int) = (0, 0)
    private var nodePath: FieldPath?

    var isEmpty: Bool { sessions.isEmpty }
    var all: [WatchSession] { sessions.values.flatMap(\.values) }

    mutating func add(_ session: WatchSession) {
        sessions[session.interest, default: [:]][ObjectIdentifier(session)] = session
        count(session, 1)
    }

    mutating func remove(_ session: WatchSession) {
        guard sessions[session.interest]?.removeValue(forKey: ObjectIdentifier(session)) != nil else { return }
        if sessions[session.interest]?.isEmpty == true { sessions[session.interest] = nil }
        count(session, -1)
    }

    private mutating func count(_ session: WatchSession, _ change: Int) {
        switch session.interest {
        case .all, .namespace: break
        case .name: counts.names += change
        case .node:
            counts.nodes += change
            nodePath = nodePath ?? FieldPath(NodePodIndex.nodeField, in: session.type)
        }
    }

    /// Returns the watches that may want some of the events, with those events in order. Each watch occurs once.
    func recipients(of events: [ObjectEvent]) -> [(sessions: Sessions, events: [ObjectEvent])] {
        let ofAll: [(sessions: Sessions, events: [ObjectEvent])] = sessions[.all].map { [($0, events)] } ?? []
        guard sessions.count > ofAll.count else { return ofAll }
        var wanted: [Interest: [ObjectEvent]] = [:]
        for event in events {
            func offer(_ interest: Interest) {
                if sessions[interest] != nil { wanted[interest, default: []].append(event) }
            }
            offer(.namespace(event.namespace))
            if counts.names > 0 {
                let name: String = event.name
                offer(.name(name, namespace: event.namespace))
                offer(.name(name, namespace: nil))
            }
            guard counts.nodes > 0, let nodePath else { continue }
            let (before, after) = (
                event.previous?.withRawSpan(nodePath.text(in:)), event.object?.withRawSpan(nodePath.text(in:))
            )
            if let after { offer(.node(after)) }
            if let before, before != after { offer(.node(before)) }
        }
        return ofAll + wanted.map { (sessions[$0.key] ?? [:], $0.value) }
    }
}
