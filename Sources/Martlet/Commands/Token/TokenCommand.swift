import APIClient
import APIErrors
import ArgumentParser
import Authentication
import CommandSupport
import ControlPlane
import KubeClient
import Kubernetes
import Posix
import SetupNetwork
import Wire

/// `martlet token`: the tokens with which nodes join, as `kubeadm token` has them.
struct TokenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "token", abstract: "Manage the bootstrap tokens with which nodes join the cluster.",
        discussion: """
            A bootstrap token lets a machine request a node certificate. To print the command to run on \
            the new node:

                martlet token create --print-setup-command    # on Debian or Ubuntu
                martlet token create --print-join-command     # with kubeadm
            """,
        subcommands: [Create.self, List.self, Delete.self, Generate.self])

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "Create a token and print it.")
        @Argument(help: "Token such as abcdef.0123456789abcdef. Default: a random one.") var token: String?
        @OptionGroup var server: ServerOption
        @Flag(help: "Print the kubeadm command that joins a node instead of the token.") var printJoinCommand = false
        @Flag(help: "Print the martlet setup command that joins a node instead of the token.")
        var printSetupCommand: Bool = false
        @Option(help: "How long the token is valid, such as 90m; 0 for no limit.") var ttl = "24h0m0s"
        @Option(help: "Description of the token.") var description = ""
        @Option(help: "Comma-separated usages: signing (for cluster discovery) and authentication.")
        var usages = "signing,authentication"
        @Option(
            help: "Comma-separated groups that the token authenticates as. Each must begin with system:bootstrappers:")
        var groups = JoinToken.defaultGroup

        func run() async throws {
            guard !printJoinCommand || !printSetupCommand else {
                throw SettingError("--print-setup-command", "is not for --print-join-command")
            }
            var token = try token.map { text throws(CommandError) in try JoinToken(text) } ?? .random()
            token.description = description
            token.usages = Set(Self.words(usages)).sorted()
            token.groups = Self.words(groups)
            if let lifetime = try lifetime() { token.expiresAt = SystemTime().now + lifetime }
            try token.check()
            let made = token
            let text = try await server.withClient { client in try await create(made, client) }
            print(text)
        }

        /// Returns what is printed.
        private func create(_ token: JoinToken, _ client: HTTPAPIClient) async throws -> String {
            var text = token.text
            if printJoinCommand || printSetupCommand {
                // Without an address for nodes, no token is left behind.
                let map = try await client.get(CoreV1.ConfigMap.self, namespace: "kube-public", name: "cluster-info")
                let command = try JoinCommand(clusterInfo: map)
                text =
                    printJoinCommand
                    ? command.text(token) : command.setupText(token, address: try await address(for: command, client))
            }
            do throws(APIError) { _ = try await client.create(token.object) } catch {
                guard error.isAlreadyExists else { throw error }
                throw CommandError("a token with id \(goQuoted(token.id)) already exists")
            }
            return text
        }

        /// Returns nil unless the server has a name that only its nodes can resolve.
        private func address(for command: JoinCommand, _ client: HTTPAPIClient) async throws -> String? {
            guard command.server.host == SetupSettings.endpoint else { return nil }
            guard let address = try await client.serverAddresses(port: command.server.port).first else {
                throw CommandError("the Service kubernetes has no IPv4 endpoint for other machines: see martlet doctor")
            }
            return address
        }

        /// Nil for a token that never expires.
        private func lifetime() throws -> Duration? {
            let lifetime = try Duration(flag: "--ttl", ttl, example: "90m")
            return lifetime == .zero ? nil : lifetime
        }

        private static func words(_ list: String) -> [String] { list.split(separator: ",").map(String.init) }
    }

    struct Generate: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print a new token without creating it, for use with martlet token create TOKEN.")

        func run() { print(JoinToken.random().text) }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(abstract: "List the tokens with their secrets.")
        @OptionGroup var server: ServerOption
        @Option(name: .shortAndLong, help: "text or json.") var output = Output.text
        @Flag(help: "The same as --output json.") var json: Bool = false

        enum Output: String, ExpressibleByArgument, CaseIterable { case text, json }

        func run() async throws {
            let secrets = try await server.withClient { client in
                try await client.list(
                    CoreV1.Secret.self, namespace: BootstrapToken.namespace,
                    Selection(fields: "type=\(BootstrapToken.secretType)"))
            }
            var tokens: [JoinToken] = []
            for secret in secrets {
                do throws(CommandError) { tokens.append(try JoinToken(secret)) } catch {
                    LogOutput.writeLine("\(error)")
                }
            }
            guard !tokens.isEmpty else { return }
            let now = SystemTime().now
            switch json ? .json : output {
            case .text:
                for line in TextTable.lines([JoinToken.titles] + tokens.map { $0.row(now: now) }) { print(line) }
            case .json: for token in tokens { printLines(token.json) }
            }
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete tokens. Nodes that have joined are not affected.")
        @Argument(help: "Tokens, or token IDs (the first six characters).") var tokens: [String]
        @OptionGroup var server: ServerOption

        func run() async throws {
            let ids = try tokens.map(Self.id)
            try await server.withClient { client in
                for id in ids { try await Self.delete(id, client) }
            }
        }

        private static func delete(_ id: String, _ client: HTTPAPIClient) async throws {
            let name = JoinToken.secretName(id: id)
            do throws(APIError) {
                try await client.delete(CoreV1.Secret.self, namespace: BootstrapToken.namespace, name: name)
            } catch {
                throw CommandError("failed to delete bootstrap token \(goQuoted(id)): \(error.message)")
            }
            print("bootstrap token \(goQuoted(id)) deleted")
        }

        private static func id(_ text: String) throws(CommandError) -> String {
            if JoinToken.isID(text) { return text }
            do throws(CommandError) { return try JoinToken(text).id } catch {
                throw CommandError(
                    "given token didn't match pattern \(goQuoted(JoinToken.pattern)) or \(goQuoted(JoinToken.idPattern))"
                )
            }
        }
    }
}

extension ServerOption {
    /// Calls `body` with a client of the server.
    ///
    /// - Throws: Errors of `body`; those of the API as ``CommandError`` with their message.
    fileprivate func withClient<Result>(_ body: (HTTPAPIClient) async throws -> Result) async throws -> Result {
        let client = try HTTPAPIClient(ofCommandWith: try await config(), userAgent: "martlet")
        let result: Swift.Result<Result, any Error>
        do { result = .success(try await body(client)) } catch let error as APIError {
            result = .failure(CommandError(error.message))
        } catch { result = .failure(error) }
        await client.shutdown()
        return try result.get()
    }
}
