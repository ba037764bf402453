import ArgumentParser
import SeededRandomness
import Testing

@testable import martlet

@Suite("The help of martlet")
struct HelpTests {
    /// What the command line prints.
    private func printed(_ words: String...) throws -> String {
        let help = Help(words)
        let request = try #require(throws: (any Error).self) {
            var command = try Martlet.parsed(help.words)
            try command.run()
        }
        #expect(Martlet.exitCode(for: request) == .success)
        return help.text { Martlet.fullMessage(for: request, columns: $0) }
    }

    /// The help of a command, without parsing its flags, which takes a debug build seconds.
    private func page(_ words: String...) -> String {
        let command: any ParsableCommand.Type = words.contains("dev") ? Dev.self : Serve.self
        return Help(words).text { Martlet.helpMessage(for: command, columns: $0) }
    }

    /// The first long name of each flag in a help text.
    static func flags(in text: some StringProtocol) -> [String] {
        String(text).split(separator: "\n").filter { $0.hasPrefix("  -") }.compactMap { line in
            line.split { $0 == " " || $0 == "," }.first { $0.hasPrefix("--") }.map(String.init)
        }
    }

    @Test("of serve has the common flags on one screen")
    func serve() {
        let text = page("serve", "--help")
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 42 && lines.allSatisfy { $0.count <= 80 }, "\(text)")
        #expect(Self.flags(in: text).first == "--data-dir")
        #expect(text.contains("'martlet serve --help-all'") && !text.contains("--audit-log-path"))
        #expect(page("help", "serve") == text && page("serve", "-h") == text)
    }

    @Test(
        "has every flag once with --help-all",
        arguments: Seeds.cases([("serve", "--etcd-servers", "--node-cpu"), ("dev", "--node-cpu", "--etcd-servers")]))
    func all(command: String, shown: String, omitted: String) {
        let common = Self.flags(in: page(command, "--help"))
        let all = Self.flags(in: page(command, "--help-all"))
        #expect(Set(all).count == all.count && all.count > common.count + 100 && Set(common).isSubset(of: all))
        #expect(Set(common).isSuperset(of: ["--simulated-nodes", "--config", "--v", shown]))
        #expect(!common.contains(omitted) && all.contains(omitted))
    }

    @Test("groups the flags of --help-all by topic")
    func topics() {
        let sections = page("serve", "--help-all").split(separator: "\n\n")
        func heading(of flag: String) -> Substring? {
            sections.first { Self.flags(in: $0).contains(flag) }?.prefix { $0 != "\n" }
        }
        #expect(heading(of: "--service-account-issuer") == "SERVICE ACCOUNTS:")
        #expect(heading(of: "--service-node-port-range") == "NETWORK:")
        #expect(heading(of: "--kubelet-certificate-authority") == "KUBELETS:")
        #expect(heading(of: "--log-format") == "SERVER:")
    }

    @Test("leaves --help-all to the command that dev runs")
    func commandOfDev() {
        #expect(Help(["dev", "--", "tool", "--help-all"]).words == ["dev", "--", "tool", "--help-all"])
    }

    /// ArgumentParser wraps each line by itself. A wrapped example could not be pasted.
    @Test("has each paragraph on one line, and examples that fit")
    func wrapping() throws {
        var commands: [any ParsableCommand.Type] = [Martlet.self]
        while let command = commands.popLast() {
            commands += command.configuration.subcommands
            var isInParagraph = false
            for line in command.configuration.discussion.split(separator: "\n", omittingEmptySubsequences: false) {
                let isProse = !line.isEmpty && !line.hasPrefix(" ")
                #expect(isProse ? !isInParagraph : line.count < Help.columns, "\(line)")
                isInParagraph = isProse
            }
        }
        #expect(try printed("store", "--help-all").contains("\n  See 'martlet help store <subcommand>'"))
    }

    @Test("wraps a long usage line between its flags")
    func usage() throws {
        let blocks = try printed("store", "import", "--help").split(separator: "\n\n")
        let usage = try #require(blocks.first { $0.hasPrefix("USAGE: ") })
        let lines = usage.split(separator: "\n")
        #expect(lines.count > 1 && lines.allSatisfy { $0.count <= 80 && $0.hasSuffix("]") }, "\(usage)")
        #expect(usage.contains("[--etcd-snapshot <etcd-snapshot>]") && usage.contains("[--data-dir <data-dir>]"))
    }

    @Test("has the version as a command and as a flag")
    func version() throws {
        #expect(try printed("version").hasPrefix(Martlet.version) && printed("--version") == printed("version"))
        #expect(Help(["serve", "--version"]).text { _ in "1" } == "1")
    }
}
