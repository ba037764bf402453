import CommandSupport
import Store
import StoreCore

/// The response of /martlet/store/status.
enum StoreStatus {
    static func json(_ store: Store, _ directory: MemberDirectory) async -> String {
        let status = await store.requestStatus()
        let (ownID, comparison) = directory.current()
        var fields = JSONFields()
        fields.add("revision", (status?.revision ?? store.revision).number)
        fields.add("logBytes", store.logBytes)
        if let status {
            fields.add("cluster", "\(status.cluster)")
            fields.add("me", "\(status.me)")
            fields.add("term", status.term)
            fields.add("committedIndex", status.committedIndex)
            fields.add("lastIndex", status.lastIndex)
            fields.add("comparedRevision", status.comparedRevision.number)
            fields.add("differencesFound", store.differencesFound)
            fields.add("foreignPeers", json: JSONFields.list(status.foreignPeers.map(JSONFields.quoted)))
        }
        let members = (status?.members ?? []).map { member in
            let facts = comparison.members.first { $0.id == "\(member.number)" }?.facts
            return json(member, isLeader: member.number == status?.leader, facts)
        }
        let servers = comparison.members.map {
            json($0, isSelf: $0.id == ownID, problem: comparison.keyConflicts[$0.id])
        }
        fields.add("members", json: JSONFields.list(members))
        fields.add("servers", json: JSONFields.list(servers))
        fields.add("differences", json: JSONFields.list(comparison.differences.map { json($0) }))
        fields.add("versionProblems", json: JSONFields.list(comparison.versionProblems.map { json(message: $0) }))
        return fields.object
    }

    private static func json(_ member: MemberStatus.Member, isLeader: Bool, _ facts: MemberFacts?) -> String {
        var fields = JSONFields()
        fields.add("id", "\(member.number)")
        fields.add("name", member.name)
        fields.add("peer", member.peerAddress)
        fields.add("voter", member.isEstablishedVoter)
        fields.add("leader", isLeader)
        if let progress = member.progress {
            fields.add("heard", progress.isHeard)
            fields.add("behind", progress.entriesBehind)
        }
        if let facts { add(facts, to: &fields) }
        return fields.object
    }

    private static func json(_ server: KnownMember, isSelf: Bool, problem: String?) -> String {
        var fields = JSONFields()
        fields.add("id", server.id)
        fields.add("name", server.name)
        fields.add("self", isSelf)
        fields.add("state", server.facts == nil ? "unknown" : server.isRunning ? "running" : "silent")
        guard let facts = server.facts else { return fields.object }
        add(facts, to: &fields)
        if let problem { fields.add("problem", problem) }
        var settings = JSONFields()
        for name in facts.settings.keys.sorted() { settings.add(name, facts.settings[name] ?? "") }
        fields.add("settings", json: settings.object)
        return fields.object
    }

    private static func add(_ facts: MemberFacts, to fields: inout JSONFields) {
        fields.add("version", facts.version)
        fields.add("commit", facts.commit)
        fields.add("api", facts.api)
    }

    private static func json(message: String) -> String {
        var fields = JSONFields()
        fields.add("message", message)
        return fields.object
    }

    private static func json(_ difference: MemberComparison.Difference) -> String {
        var fields = JSONFields()
        fields.add("setting", difference.setting)
        fields.add("members", json: JSONFields.list(difference.members.map(JSONFields.quoted)))
        fields.add("message", difference.message)
        return fields.object
    }
}
