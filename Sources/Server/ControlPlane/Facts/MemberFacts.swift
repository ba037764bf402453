import BuildInfo
import FoundationEssentials

/// What a member publishes about itself, as JSON. Other versions read it, so a new property must be optional.
struct MemberFacts: Codable, Equatable, Sendable {
    var name: String
    var version: String = Build.current.version
    var commit: String = Build.current.commit
    /// The URL of its API server.
    var api: String = ""
    /// Its address in the endpoints of the Service `kubernetes`.
    var address: String?
    var keys: SharedKeys
    /// The store's revision when it began to use these keys.
    var keysSince: Int64 = 0
    var settings: [String: String] = [:]
    /// The fields of the SchedulingPolicy that it knows.
    var policyFields: Set<String> = []
    /// A member of 0.5.0 gives a created object a random part of its uid only if all members publish this.
    var findsPartlyRandomUIDs: Bool? = true
    /// The SHA-256 of its scheduling strategies, by name.
    var strategies: [String: String]?
    /// Seconds since 1970, by its own clock.
    var renewedAt: Int64 = 0
    var isStopped: Bool = false

    var build: Build { Build(version: version, commit: commit) }

    func encoded() throws -> [UInt8] { Array(try JSONEncoder().encode(self)) }

    /// Returns nil for a record that this version cannot read. Its member is reported as unknown.
    static func decoded(_ bytes: [UInt8]) -> MemberFacts? { try? JSONDecoder().decode(Self.self, from: Data(bytes)) }
}
