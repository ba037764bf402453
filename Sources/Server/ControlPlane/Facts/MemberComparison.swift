import BuildInfo
import Registry

/// A member, and what it has published.
struct KnownMember: Equatable, Sendable {
    var id: String
    var name: String
    /// Nil if it has not started yet, or its record cannot be read.
    var facts: MemberFacts?
    /// Whether it renews its facts.
    var isRunning: Bool = false
}

/// Compares the builds, keys and settings of a cluster's members. Pure, so all members reach the same result.
struct MemberComparison: Sendable {
    struct Difference: Equatable {
        var setting: String
        /// The members that do not have the most common value.
        var members: [String]
        var message: String
    }

    private typealias Running = (id: String, name: String, facts: MemberFacts)

    /// The oldest version that may run in one cluster with this one: the previous release.
    private static let versionMin: String = "0.5.0"

    /// Sorted by name.
    let members: [KnownMember]
    /// Why members must not be ready, by ID. At least one running member has no entry.
    private(set) var keyConflicts: [String: String] = [:]
    private let running: [Running]

    /// Of two members whose keys conflict, the one that conflicts with fewer members stays ready. In a tie, that is the
    /// one that has had its keys for longer.
    init(_ members: [KnownMember]) {
        self.members = members.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
        let running: [Running] = self.members.filter(\.isRunning).compactMap { member in
            member.facts.map { (member.id, member.name, $0) }
        }
        self.running = running
        func rank(_ member: Running) -> (Int, Int64, String) {
            (Self.conflicts(of: member, with: running).count, member.facts.keysSince, member.id)
        }
        var ready: [Running] = []
        for member in running.sorted(by: { rank($0) < rank($1) }) {
            keyConflicts[member.id] = Self.conflicts(of: member, with: ready).first
            if keyConflicts[member.id] == nil { ready.append(member) }
        }
    }

    private static func conflicts(of member: Running, with others: [Running]) -> [String] {
        others.compactMap { member.facts.keys.conflict(with: $0.facts.keys, names: (member.name, $0.name)) }
    }

    /// The IDs of the running members without a key conflict.
    var agreeing: [String] { running.map(\.id).filter { keyConflicts[$0] == nil } }

    /// The number of different builds. All unknown ones count as one.
    var buildCount: Int { Set(members.map { $0.facts?.build }).count }

    /// One sentence for each running member whose version is too old, with the remedy.
    var versionProblems: [String] {
        func numbers(_ version: String) -> [Int] { version.split(separator: ".").map { Int($0) ?? 0 } }
        return running.filter { numbers($0.facts.version).lexicographicallyPrecedes(numbers(Self.versionMin)) }.map {
            "\($0.name) runs \($0.facts.version), but this version works only with members of \(Self.versionMin) "
                + "or later: stop \($0.name) and upgrade it"
        }
    }

    /// A member that is down counts with the fields that it published last.
    func names(lacking field: String) -> [String] {
        members.filter { !($0.facts?.policyFields ?? PolicyFields.original).contains(field) }.map(\.name)
    }

    /// The settings that differ among the running members that publish them.
    var differences: [Difference] {
        Set(running.flatMap { $0.facts.settings.keys }).sorted().compactMap { setting in
            var names: [String: [String]] = [:]
            for member in running {
                if let value = member.facts.settings[setting] { names[value, default: []].append(member.name) }
            }
            guard names.count > 1 else { return nil }
            let groups = names.sorted { ($1.value.count, $0.key) < ($0.value.count, $1.key) }
            let values = groups.map { "\($0.key.isEmpty ? "not set" : $0.key) on \($0.value.joined(separator: ", "))" }
            return Difference(
                setting: setting, members: groups.dropFirst().flatMap(\.value),
                message: "\(setting) differs (\(values.joined(separator: "; "))): use the same on all members")
        }
    }
}
