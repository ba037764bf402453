import ArgumentParser
import BuildInfo
import CommandSupport
import KubeClient
import Transport
import Wire

extension StoreCommand {
    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the members of the cluster, their versions, and how far they are behind the leader.")
        @OptionGroup var server: ServerOption
        @Flag(help: "Print the result as JSON.") var json = false

        func run() async throws {
            let answer = try await server.send(.get, "status")
            guard !json else { return printLines(answer.text) }
            print(
                "revision \(answer["revision"])  log \(answer["logBytes"]) bytes"
                    + (answer["term"].isEmpty ? "" : "  term \(answer["term"])"))
            if let line = Self.comparison(answer) { print(line) }
            let members = answer.list("members").sorted { $0["name"] < $1["name"] }
            let servers = answer.list("servers")
            for row in members.isEmpty ? Self.rows(servers: servers) : Self.rows(members) { print(row) }
            for server in servers where !server["problem"].isEmpty {
                print("\(server["name"]) is not ready, because \(server["problem"])")
            }
            for problem in answer.list("versionProblems") { print(problem["message"]) }
            for difference in answer.list("differences") { print(difference["message"]) }
            guard !members.isEmpty else { return }
            guard let leader = members.first(where: { $0["leader"] == "true" }) else {
                return print(
                    "this member cannot reach a leader, but the others may be serving: check them with martlet doctor "
                        + "before you run martlet store recover")
            }
            guard leader["heard"].isEmpty else { return }
            print("\(leader["name"]) is the leader, and the state of the other members is not known yet")
        }

        /// The result of the leader's last comparison of the members' data.
        private static func comparison(_ answer: StoreResponse) -> String? {
            let (revision, differences) = (answer["comparedRevision"], answer["differencesFound"])
            if !differences.isEmpty, differences != "0" {
                return "members that differed from the majority: \(differences) (see the log)"
            }
            guard !revision.isEmpty, revision != "0" else { return nil }
            return "a majority of the members has equal data at revision \(revision)"
        }

        /// The members as a table.
        private static func rows(_ members: [StoreResponse]) -> [String] {
            TextTable.lines(
                [["NAME", "ROLE", "STATE", "PEER", "ID", "VERSION"]]
                    + members.map { member in
                        let role =
                            member["leader"] == "true"
                            ? "leader"
                            : member["voter"] == "true" ? "voter" : "learner"
                        return [
                            member["name"], role, state(of: member), member["peer"], member["id"], version(of: member),
                        ]
                    })
        }

        /// A server without peers, or the servers on one etcd.
        private static func rows(servers: [StoreResponse]) -> [String] {
            guard servers.count > 1 else { return ["a single member"] + servers.map { "version \(version(of: $0))" } }
            return TextTable.lines(
                [["NAME", "API", "VERSION"]] + servers.map { [$0["name"], $0["api"], version(of: $0)] })
        }

        private static func version(of member: StoreResponse) -> String {
            member["version"].isEmpty ? "unknown" : "\(Build(version: member["version"], commit: member["commit"]))"
        }

        /// A member's state, as known by the leader.
        private static func state(of member: StoreResponse) -> String {
            switch (member["heard"], member["behind"]) {
            case ("", _): "unknown"
            case ("false", _): "unreachable"
            case (_, "0"): "up to date"
            case (_, let entries): "\(entries) entries behind"
            }
        }
    }
}
