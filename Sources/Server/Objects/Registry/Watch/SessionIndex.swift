import Wire

/// The watches of one kind by what they select, so that a change costs nothing for the watches of other namespaces,
/// names, nodes and labels.
struct SessionIndex {
    /// What all changes that a watch can receive have in common.
    enum Interest: Hashable {
        case all
        case namespace(String)
        /// Without a namespace, the name in any of them.
        case name(String, namespace: String?)
        case node(String)
        case label(key: String, value: String)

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
    /// The number of watches that are listed under a label with this key.
    private var labelKeys: [String: Int] = [:]
    private var labelOfSession: [ObjectIdentifier: Interest] = [:]

    /// Each change is searched for each key.
    private static let labelKeysMax: Int = 16

    var isEmpty: Bool { sessions.isEmpty }
    var all: [WatchSession] { sessions.values.flatMap(\.values) }
    /// Ends all watches after the changes that were sent before.
    var endings: [FanOut.Delivery] { sessions.values.map { FanOut.Delivery(sessions: $0, step: .end) } }

    mutating func add(_ session: WatchSession) {
        let interest: Interest = rarestLabel(of: session) ?? session.interest
        sessions[interest, default: [:]][ObjectIdentifier(session)] = session
        if case .label = interest { labelOfSession[ObjectIdentifier(session)] = interest }
        count(interest, of: session, 1)
    }

    mutating func remove(_ session: WatchSession) {
        let interest: Interest = labelOfSession.removeValue(forKey: ObjectIdentifier(session)) ?? session.interest
        guard sessions[interest]?.removeValue(forKey: ObjectIdentifier(session)) != nil else { return }
        if sessions[interest]?.isEmpty == true { sessions[interest] = nil }
        count(interest, of: session, -1)
    }

    /// Of the labels that a watch requires, returns the one that the fewest others are listed under.
    private func rarestLabel(of session: WatchSession) -> Interest? {
        switch session.interest {
        case .name, .node, .label: return nil
        case .all, .namespace:
            return session.requiredLabels.filter { labelKeys[$0.key] != nil || labelKeys.count < Self.labelKeysMax }
                .map(Interest.label).min { sessions[$0]?.count ?? 0 < sessions[$1]?.count ?? 0 }
        }
    }

    private mutating func count(_ interest: Interest, of session: WatchSession, _ change: Int) {
        switch interest {
        case .all, .namespace: break
        case .name: counts.names += change
        case .node:
            counts.nodes += change
            nodePath = nodePath ?? FieldPath(NodePodIndex.nodeField, in: session.type)
        case .label(let key, _):
            let count: Int = labelKeys[key, default: 0] + change
            labelKeys[key] = count == 0 ? nil : count
        }
    }

    /// Returns the watches that may want some of the events, with those events in order. Each watch occurs once.
    func deliveries(of events: [ObjectEvent]) -> [FanOut.Delivery] {
        let ofAll: [FanOut.Delivery] = sessions[.all].map { [.init(sessions: $0, step: .offer(events))] } ?? []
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
            for key in labelKeys.keys {
                let before: String? = event.previous?.withRawSpan { ObjectHeader.label(key, in: $0) }
                let after: String? = event.object?.withRawSpan { ObjectHeader.label(key, in: $0) }
                if let after { offer(.label(key: key, value: after)) }
                if let before, before != after { offer(.label(key: key, value: before)) }
            }
            guard counts.nodes > 0, let nodePath else { continue }
            let (before, after) = (
                event.previous?.withRawSpan(nodePath.text(in:)), event.object?.withRawSpan(nodePath.text(in:))
            )
            if let after { offer(.node(after)) }
            if let before, before != after { offer(.node(before)) }
        }
        return ofAll + wanted.map { FanOut.Delivery(sessions: sessions[$0.key] ?? [:], step: .offer($0.value)) }
    }
}
