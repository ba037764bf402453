import ArgumentParser
import CommandSupport
import Glibc
import KubeClient
import Posix
import Store
import Transport
import Wire

/// `martlet store`: shows the state of a running member's store, and changes the cluster's members.
struct StoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "store",
        abstract: "Show the status of the store, change its members, back it up and restore it.",
        discussion: """
            These commands connect to the server of a kubeconfig, which can be any member:

                martlet store status
                martlet store member add n4     # prints the command that starts n4
                martlet store snapshot backup.snap
                martlet store undelete --from backup.snap --namespace shop

            These commands read and write files, and need no server:

                martlet store verify backup.snap
                martlet store restore backup.snap --data-dir martlet-data
                martlet store import --etcd-snapshot etcd.db   # from a cluster with etcd
                martlet store recover --data-dir martlet-data  # after losing quorum
                martlet store salvage --data-dir martlet-data  # after damage to its log
                martlet store dump backup.snap --prefix /registry/
            """,
        subcommands: [
            Status.self, Member.self, Transfer.self, Compact.self, Snapshot.self, Verify.self,
            Restore.self, UndeleteObjects.self, Import.self, Export.self, Recover.self, SalvageLog.self, Dump.self,
        ])

    /// Follows the command that starts a new store, which fails without the cluster's keys.
    static func remindOfKeys(in dataDir: String) {
        if !Files.exists(dataDir + "/pki/ca.crt") { print("Before that, copy the cluster's pki/ to \(dataDir)") }
    }

    struct Member: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "List, add, promote and remove members.",
            subcommands: [List.self, Add.self, Promote.self, Remove.self])

        struct List: AsyncParsableCommand {
            static let configuration = CommandConfiguration(abstract: "List the members, as martlet store status does.")
            @OptionGroup var status: Status

            func run() async throws { try await status.run() }
        }

        struct Add: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                abstract: "Create a single-use join token for a new member, valid for an hour.")
            @Argument(help: "The new member's name.") var name: String
            @OptionGroup var server: ServerOption

            func run() async throws {
                let path = "members?name=\(try ServerOption.word(name))"
                let answer = try await server.send(.post, path)
                printLines(
                    """
                    Start the new member with:

                        martlet serve --name \(name) --join \(answer["join"]) \\
                            --join-token \(answer["token"]) --peer-listen ADDRESS:PORT \\
                            \(["--data-dir DIR --listen ADDRESS:PORT", answer["flags"]].filter { !$0.isEmpty }
                                .joined(separator: " "))

                    The files in this command must exist on its machine with the same content as here, except for
                    serving certificates and for this member's name and addresses in a --config file. The member
                    copies the log first, and becomes a voter when it has started and is up to date.
                    """)
            }
        }

        struct Promote: AsyncParsableCommand {
            static let configuration = CommandConfiguration(
                abstract: "Promote a learner to a voter. The leader does this once the learner has caught up.")
            @Argument(help: "The member's name.") var name: String
            @OptionGroup var server: ServerOption

            func run() async throws {
                _ = try await server.send(.post, "members/\(try ServerOption.word(name))/promote")
                print("\(name) becomes a voter")
            }
        }

        struct Remove: AsyncParsableCommand {
            static let configuration = CommandConfiguration(abstract: "Remove a member permanently.")
            @Argument(help: "The member's name.") var name: String
            @OptionGroup var server: ServerOption

            func run() async throws {
                _ = try await server.send(.delete, "members/\(try ServerOption.word(name))")
                print("\(name) is being removed")
            }
        }
    }

    struct Transfer: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Transfer leadership to another member.")
        @Argument(help: "Name of the new leader. Default: the member with the most complete log.") var name: String?
        @OptionGroup var server: ServerOption

        func run() async throws {
            let query = try name.map { "?to=\(try ServerOption.word($0))" } ?? ""
            _ = try await server.send(.post, "leader\(query)")
            print("the leadership is transferred to \(name ?? "another member")")
        }
    }

    struct Compact: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Discard earlier revisions. Clients that watch from one of them must relist.")
        @OptionGroup var server: ServerOption

        func run() async throws {
            let answer = try await server.send(.post, "compact")
            print("earlier versions up to revision \(answer["revision"]) are discarded")
        }
    }
}

/// Selects the server.
struct ServerOption: ParsableArguments {
    @OptionGroup var cluster: KubeconfigOptions

    private static let answerBytesMax = 1 << 20

    /// Reads the kubeconfig.
    func config() async throws -> Kubeconfig {
        try await cluster.load()
    }

    /// Returns the name if it needs no escaping in a URL's path.
    static func word(_ name: String) throws -> String {
        let isWord =
            !name.isEmpty
            && name.utf8.allSatisfy { byte in
                (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                    || (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte)
                    || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
                    || "-._".utf8.contains(byte)
            }
        guard isWord else { throw ValidationError("\"\(name)\" is not a valid member name") }
        return name
    }

    /// - Throws: An error whose text is one sentence, from the server or about the connection.
    func send(_ method: HTTPMethod, _ path: String) async throws -> StoreResponse {
        try await exchange(method, path) { response in
            try StoreResponse(try await response.body.collect(upTo: Self.answerBytesMax))
        }
    }

    /// Sends a request, and passes a successful response to `take`.
    ///
    /// - Throws: Like ``send(_:_:)``. Errors of `take` about files are rethrown unchanged.
    func exchange<Taken: Sendable>(
        _ method: HTTPMethod, _ path: String,
        take: (HTTPClientResponse) async throws -> Taken
    ) async throws -> Taken {
        let config = try await config()
        let http = try ClusterConnection(config, userAgent: "martlet")
        let target = "/martlet/store/" + path
        let result: Result<Taken, any Error>
        do {
            var request = HTTPClientRequest(method, target, headers: ["accept": "application/json"])
            // A snapshot or a check of a large store takes long.
            request.timeout = .seconds(3600)
            let response = try await http.send(request)
            if response.status == 200 {
                result = .success(try await take(response))
            } else {
                let body = try await response.body.collect(upTo: Self.answerBytesMax)
                result = .failure(
                    CommandError(try StoreResponse(body)["message"]))
            }
        } catch let problem as LogProblem {
            result = .failure(problem)
        } catch let error as CommandError {
            result = .failure(error)
        } catch {
            result = .failure(
                CommandError(
                    "\(config.host):\(config.port) gave no answer: \(error)"))
        }
        await http.shutdown()
        return try result.get()
    }
}

/// A JSON object from a server's response.
struct StoreResponse {
    let text: String
    private let value: Value

    init(_ bytes: [UInt8]) throws {
        text = String(decoding: bytes, as: UTF8.self)
        value = try Value(json: bytes)
    }

    private init(_ value: Value) { (self.value, text) = (value, "") }

    /// Returns a field as text; empty if it does not exist.
    subscript(name: String) -> String {
        switch value.field(name) {
        case .string(let text): return text
        case .int(let number): return "\(number)"
        case .bool(let flag): return "\(flag)"
        default: return ""
        }
    }

    func list(_ name: String) -> [StoreResponse] {
        value.items(name).map { StoreResponse($0) }
    }
}
