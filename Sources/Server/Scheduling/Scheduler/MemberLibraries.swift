import Kubernetes
import StrategyHost
import Wire

/// The strategies that one member has installed.
public struct MemberLibraries: Equatable, Sendable {
    /// Returns all members of the control plane.
    public typealias Lister = @Sendable () -> [MemberLibraries]

    var name: String
    /// SHA-256 by strategy; nil if the member does not report them.
    var digests: [String: String]?

    public init(name: String, digests: [String: String]?) {
        self.name = name
        self.digests = digests
    }
}

/// Whether each member could take over with the same libraries.
struct LibraryComparison: Equatable, Sendable {
    static let conditionType = "LibrariesMatch"

    enum State: String, Sendable {
        case matches = "Matches"
        case differs = "Differs"
        case missing = "Missing"
        case unknown = "Unknown"
    }

    struct Entry: Equatable, Sendable {
        var member: String
        var strategy: String
        var sha256: String?
        var state: State
    }

    private(set) var entries: [Entry] = []

    /// - Parameter loaded: The digest of the library in use. Without one, members are compared with the first.
    mutating func add(_ strategy: String, loaded: String?, _ members: [MemberLibraries]) {
        let needsLibrary = !["", PolicyStatus.defaultStrategy, PluginHost.builtInID].contains(strategy)
        guard needsLibrary, !entries.contains(where: { $0.strategy == strategy }) else { return }
        let expected: String? = loaded ?? members.compactMap { $0.digests?[strategy] }.first
        for member in members {
            let digest: String? = member.digests?[strategy]
            var state: State = digest == expected ? .matches : .differs
            if digest == nil { state = member.digests == nil ? .unknown : .missing }
            entries.append(Entry(member: member.name, strategy: strategy, sha256: digest, state: state))
        }
    }

    var libraries: [MartletSchedulingV1.MemberLibrary] {
        entries.map { entry in
            MartletSchedulingV1.MemberLibrary {
                $0.member = entry.member
                $0.strategy = entry.strategy
                $0.sha256 = entry.sha256 ?? ""
                $0.state = entry.state.rawValue
            }
        }
    }

    /// Nil if there is nothing to compare.
    var condition: MetaV1.Condition? {
        guard !entries.isEmpty else { return nil }
        let wrong: [Entry] = entries.filter { $0.state == .differs || $0.state == .missing }
        let unknown: [String] = Set(entries.filter { $0.state == .unknown }.map(\.member)).sorted()
        var condition = MetaV1.Condition()
        condition.type = Self.conditionType
        if let first = wrong.first {
            let problems: [String] = wrong.map {
                "libmartlet-\($0.strategy).so \($0.state == .missing ? "is missing" : "differs") on \($0.member)"
            }
            condition.status = "False"
            condition.reason = first.state.rawValue
            condition.message =
                problems.joined(separator: ", ")
                + ": install the same file on all members. To load a new version, select another strategy and then "
                + "this one"
        } else if !unknown.isEmpty {
            condition.status = "Unknown"
            condition.reason = State.unknown.rawValue
            condition.message = "no libraries are reported by \(unknown.joined(separator: ", ")): start or upgrade them"
        } else {
            condition.status = "True"
            condition.reason = State.matches.rawValue
        }
        return condition
    }
}
