/// The standards of a namespace, from its labels.
public struct NamespacePolicy: Hashable, Sendable {
    /// Pods that violate this standard are refused.
    public var enforce = SecurityStandard(.privileged)
    /// Violations of this standard are written to the audit log.
    public var audit = SecurityStandard(.privileged)
    /// Clients are warned about violations of this standard.
    public var warn = SecurityStandard(.privileged)

    public init() {}

    /// Whether no pod can violate the policy.
    public var allowsEverything: Bool { [enforce, audit, warn].allSatisfy { $0.level == .privileged } }

    /// A label with an invalid value.
    public struct Problem: Hashable, Sendable {
        public let label: String
        public let value: String
        public let message: String
    }

    static let prefix = "pod-security.kubernetes.io/"

    /// Reads the labels of a namespace. An invalid level enforces the strictest one, and neither audits nor warns.
    ///
    /// - Parameter defaults: The standards for absent labels.
    public static func of(
        _ labels: [String: String], defaults: NamespacePolicy = NamespacePolicy()
    ) -> (policy: NamespacePolicy, problems: [Problem]) {
        var (policy, problems) = (defaults, [Problem]())
        guard labels.contains(where: { $0.key.hasPrefix(prefix) }) else { return (policy, problems) }
        func read<Part>(_ mode: String, _ message: String, _ parse: (String) -> Part?) -> (Part?, isThere: Bool) {
            guard let value = labels[prefix + mode] else { return (nil, false) }
            let part = parse(value)
            if part == nil { problems.append(Problem(label: prefix + mode, value: value, message: message)) }
            return (part, true)
        }
        func read(_ mode: String, _ standard: inout SecurityStandard, ifInvalid level: SecurityLevel) -> Bool {
            let (found, isThere) = read(mode, "must be one of privileged, baseline, restricted") {
                SecurityLevel(rawValue: $0)
            }
            if isThere { standard.level = found ?? level }
            let version = read("\(mode)-version", #"must be "latest" or "v1.x""#) { StandardVersion($0) }
            if version.isThere { standard.version = version.0 ?? .latest }
            return found != nil
        }
        let enforces = read("enforce", &policy.enforce, ifInvalid: .restricted)
        _ = read("audit", &policy.audit, ifInvalid: .privileged)
        _ = read("warn", &policy.warn, ifInvalid: .privileged)
        // Authors of workloads are warned about what the namespace would refuse.
        if enforces, labels[prefix + "warn"] == nil, policy.enforce.level > policy.warn.level {
            policy.warn.level = policy.enforce.level
            if labels[prefix + "warn-version"] == nil { policy.warn.version = policy.enforce.version }
        }
        return (policy, problems)
    }

    /// Describes the standards that the labels of an exempt namespace set without effect; nil if there are none.
    public func ignored(in labels: [String: String], defaults: NamespacePolicy) -> String? {
        guard !allowsEverything, !isEquivalent(to: defaults) else { return nil }
        let modes = [("enforce", enforce), ("audit", audit), ("warn", warn)]
        return modes.filter { mode, standard in
            standard.level != .privileged
                && (labels[Self.prefix + mode] != nil || labels["\(Self.prefix)\(mode)-version"] != nil)
        }.map { "\($0)=\($1)" }.joined(separator: ", ")
    }

    private func isEquivalent(to other: NamespacePolicy) -> Bool {
        func agree(_ one: SecurityStandard, _ other: SecurityStandard) -> Bool {
            one.level == .privileged ? other.level == .privileged : one == other
        }
        return agree(enforce, other.enforce) && agree(audit, other.audit) && agree(warn, other.warn)
    }
}
