public import Kubernetes
import Wire

/// A version of a group that another server serves.
public struct RemoteVersion: Sendable {
    let group: String
    let groupPriority: Int
    /// Its own document.
    let contents: ApidiscoveryV2.APIVersionDiscovery

    /// - Parameter contents: Nil if the server has not answered yet.
    public init(
        group: String, groupPriority: Int, version: String, contents: ApidiscoveryV2.APIVersionDiscovery?
    ) {
        (self.group, self.groupPriority) = (group, groupPriority)
        self.contents =
            contents
            ?? ApidiscoveryV2.APIVersionDiscovery {
                $0.version = version
                $0.freshness = "Stale"
            }
    }
}

/// The served groups, versions and resources, in the order of the discovery documents.
struct Catalog: Sendable {
    struct Group: Sendable {
        /// Empty for core.
        let name: String
        /// The preferred one first.
        let versions: [Version]
    }

    struct Version: Sendable {
        let name: String
        /// By the name of the resource.
        let types: [MessageType]
        /// The document of the server that serves the version; nil for this server.
        var remote: ApidiscoveryV2.APIVersionDiscovery?
    }

    let groups: [Group]

    /// - Parameter types: The types that have a REST resource.
    init(types: [MessageType], remote: [RemoteVersion] = []) {
        var byGroup: [String: [String: [MessageType]]] = [:]
        for type in types where type.resource != nil {
            byGroup[type.group, default: [:]][type.version, default: []].append(type)
        }
        var versions = byGroup.mapValues { $0.map { Version($0.key, $0.value) } }
        var priorities: [String: Int] = [:]
        for one in remote {
            versions[one.group, default: []].append(
                Version(name: one.contents.version, types: [], remote: one.contents))
            priorities[one.group] = max(priorities[one.group] ?? 0, one.groupPriority)
        }
        groups = versions.map { group, versions in
            Group(name: group, versions: versions.sorted { VersionRank($0.name) > VersionRank($1.name) })
        }.sorted {
            Self.place(of: $0.name, priorities[$0.name]) < Self.place(of: $1.name, priorities[$1.name])
        }
    }

    func group(_ name: String) -> Group? { groups.first { $0.name == name } }

    func version(_ group: String, _ version: String) -> Version? {
        self.group(group)?.versions.first { $0.name == version }
    }

    /// The order in kube-apiserver's responses. Other groups follow, by name.
    private static let known = [
        "", "apiregistration.k8s.io", "apps", "events.k8s.io", "authentication.k8s.io",
        "authorization.k8s.io", "autoscaling", "batch", "certificates.k8s.io",
        "networking.k8s.io", "policy", "rbac.authorization.k8s.io", "storage.k8s.io",
        "admissionregistration.k8s.io", "apiextensions.k8s.io", "scheduling.k8s.io",
        "coordination.k8s.io", "node.k8s.io", "discovery.k8s.io", "resource.k8s.io",
        "flowcontrol.apiserver.k8s.io",
    ]

    /// The priority of groups of custom resources.
    private static let ordinaryPriority = 1000

    private static func place(of group: String, _ priority: Int?) -> (Int, Int, String) {
        (known.firstIndex(of: group) ?? known.count, -(priority ?? ordinaryPriority), group)
    }
}

extension Catalog.Version {
    fileprivate init(_ name: String, _ types: [MessageType]) {
        self.name = name
        self.types = types.sorted { a, b in
            (a.resource?.name ?? "").precedes(b.resource?.name ?? "")
        }
    }
}

/// The rank of a version: `v2` before `v1` before `v1beta2` before `v1alpha1` before any other text.
public struct VersionRank: Comparable, Sendable {
    private let stability: Int
    private let major: Int
    private let minor: Int
    private let text: String

    public init(_ version: String) {
        text = version
        var rest = version.utf8[...]
        guard rest.popFirst() == UInt8(ascii: "v"), let major = Self.number(&rest) else {
            (stability, major, minor) = (0, 0, 0)
            return
        }
        self.major = major
        let word = String(rest.prefix { !(48...57).contains($0) }) ?? ""
        rest = rest.dropFirst(word.utf8.count)
        minor = Self.number(&rest) ?? 0
        stability =
            switch word {
            case "": 3
            case "beta": 2
            case "alpha": 1
            default: 0
            }
    }

    public static func < (a: VersionRank, b: VersionRank) -> Bool {
        if (a.stability, a.major, a.minor) != (b.stability, b.major, b.minor) {
            return (a.stability, a.major, a.minor) < (b.stability, b.major, b.minor)
        }
        return b.text.precedes(a.text)
    }

    private static func number(_ rest: inout Substring.UTF8View) -> Int? {
        let digits = rest.prefix { (48...57).contains($0) }
        rest = rest.dropFirst(digits.count)
        return String(digits).flatMap { Int($0) }
    }
}
