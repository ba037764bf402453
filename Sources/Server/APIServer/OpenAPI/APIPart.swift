import Kubernetes
import Wire

/// A part of the API with its own document: a version of a group, or a discovery path.
struct APIPart {
    enum Content {
        /// The resources of a group's version.
        case resources(group: String, version: String)
        /// A discovery document of this type.
        case discovery(MessageType)
        /// `/version`.
        case version
        /// JSON that has no definition, in this media type.
        case text(format: String)
    }

    /// Without leading and trailing slashes: `apis/apps/v1`.
    let path: String
    let content: Content
    /// The custom kinds in this part.
    var custom: [MessageType] = []
    /// The kinds of their lists.
    var listKinds: [MessageType: String] = [:]

    /// The groups and versions that are always served, in the schema's order.
    static let groupVersions = groupVersions(of: OptionalAPIs().resourceTypes)

    private static func groupVersions(of types: [MessageType]) -> [(group: String, version: String)] {
        var seen: Set<String> = []
        return types.compactMap { type in
            seen.insert(type.apiVersion).inserted ? (type.group, type.version) : nil
        }
    }

    /// The parts that are switched on, in addition to ``all``.
    static func parts(of optionalAPIs: OptionalAPIs) -> [APIPart] {
        let usual = Set(all.map(\.path))
        return groupVersions(of: optionalAPIs.resourceTypes).map { APIPart($0.group, $0.version) }
            .filter { !usual.contains($0.path) }
    }

    static let all: [APIPart] = {
        let groups = Set(groupVersions.map(\.group)).subtracting([""]).sorted { $0.precedes($1) }
        return groupVersions.map { APIPart($0.group, $0.version) }
            + groups.map { APIPart(group: $0) }
            + [
                APIPart(path: "api", content: .discovery(.meta("APIVersions"))),
                APIPart(path: "apis", content: .discovery(.meta("APIGroupList"))),
                APIPart(path: ".well-known/openid-configuration", content: .text(format: "application/json")),
                APIPart(path: "openid/v1/jwks", content: .text(format: "application/jwk-set+json")),
                APIPart(path: "version", content: .version),
            ]
    }()

    init(_ group: String, _ version: String) {
        path = group.isEmpty ? "api/\(version)" : "apis/\(group)/\(version)"
        content = .resources(group: group, version: version)
    }

    /// The list of a group's versions.
    init(group: String) { self.init(path: "apis/\(group)", content: .discovery(.meta("APIGroup"))) }

    private init(path: String, content: Content) {
        self.path = path
        self.content = content
    }

    /// The definition of its own document; nil if it has none.
    var definition: String? {
        switch content {
        case .resources: MessageType.meta("APIResourceList").definitionName
        case .discovery(let type): type.definitionName
        case .version: Definitions.versionInfoName
        case .text: nil
        }
    }

    /// The operation that reads its own document: its name without `get`, and its tag.
    var operation: (name: String, tag: String) {
        switch content {
        case .resources(let group, let version):
            let title = Operations.groupTitle(group) + camelCase(version)
            return (title + "APIResources", Operations.tag(group, version))
        case .version: return ("CodeVersion", "version")
        case .text where path.hasPrefix("openid"): return ("ServiceAccountIssuerOpenIDKeyset", "openid")
        case .text: return ("ServiceAccountIssuerOpenIDConfiguration", "WellKnown")
        case .discovery where path == "api": return ("CoreAPIVersions", "core")
        case .discovery where path == "apis": return ("APIVersions", "apis")
        case .discovery:
            let group = String(path.dropFirst("apis/".count))
            return (Operations.groupTitle(group) + "APIGroup", Operations.tag(group))
        }
    }

    /// The types of the resources in this part.
    var resourceTypes: [MessageType] {
        guard case .resources(let group, let version) = content else { return [] }
        return Schema.resourceTypes.filter { $0.group == group && $0.version == version } + custom
    }
}
