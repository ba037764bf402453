/// A flag of one of Kubernetes' components, and what Martlet does with it.
struct KubernetesFlag: Sendable {
    enum Component: Character, CaseIterable {
        case apiServer = "A"
        case controllerManager = "C"
        case scheduler = "S"
        case etcd = "E"

        /// Those that Martlet replaces in a running cluster.
        static let migrated: [Component] = [.apiServer, .controllerManager, .scheduler]

        var name: String {
            switch self {
            case .apiServer: APIServerProgram.name
            case .controllerManager: ControllerManagerProgram.name
            case .scheduler: SchedulerProgram.name
            case .etcd: EtcdProgram.name
            }
        }
    }

    enum Treatment: Equatable {
        case implemented
        case noEffect
        case only([String])
        /// Martlet behaves as with this value, whichever is given.
        case fixed(String)
        case rejected(reason: String)
        /// Has no effect, and the server rejects the values that the note excludes.
        case checked(note: String)

        var isPassedToServer: Bool { if case .checked = self { true } else { self == .implemented } }
    }

    /// Without dashes.
    let name: String
    let treatment: Treatment
    let isBoolean: Bool
    /// Whether the values of several occurrences are one comma-separated list.
    let isList: Bool

    /// Whether an empty value is the flag's default in Kubernetes. Installers write such values.
    var isUnsetIfEmpty: Bool {
        guard treatment == .implemented else { return true }
        let endings: [String] = [
            "file", "config", "-path", "-cidr", "-key", "-certificate", "-authority", "-url", "-uri", "-provider",
            "master", "client-id", "groups-claim", "cipher-suites", "min-version",
        ]
        return endings.contains { name.hasSuffix($0) }
    }

    /// By component and name.
    static let all: [Component: [String: KubernetesFlag]] = {
        var all: [Component: [String: KubernetesFlag]] = [:]
        for entry in "\(table)\n\(etcdTable)".replacing("\n    ", with: " ").split(separator: "\n") {
            let halves: [Substring] = entry.split(separator: ":", maxSplits: 1)
            let head: [Substring] = halves[0].split(separator: " ", maxSplits: 2)
            let treatment: Treatment =
                switch head[1] {
                case "implemented": .implemented
                case "no-effect": .noEffect
                case "only": .only(head[2].split(separator: "|").map(String.init))
                case "as": .fixed(String(head[2]))
                case "checked": .checked(note: String(head[2]))
                default: .rejected(reason: String(head[2]))
                }
            for word in halves[1].split(separator: " ") {
                let flag = KubernetesFlag(
                    name: word.filter { !"?,".contains($0) }, treatment: treatment, isBoolean: word.hasSuffix("?"),
                    isList: word.hasSuffix(","))
                for component in head[0].runes.compactMap(Component.init) {
                    all[component, default: [:]][flag.name] = flag
                }
            }
        }
        return all
    }()

    /// Returns why the flag cannot have a value; nil if it can.
    func problem(with value: String) -> String? {
        switch treatment {
        case .implemented, .noEffect, .fixed, .checked: nil
        case .rejected(let reason): "is not supported: \(reason)"
        case .only(let values) where values.contains(value): nil
        case .only(let values): "has one value here: write --\(name)=\(values[0]), or leave it out"
        }
    }

    /// Whether a value is accepted, although Martlet does not do what it asks for.
    func ignores(_ value: String) -> Bool {
        if case .fixed(let own) = treatment { value != own } else { treatment == .noEffect }
    }
}
