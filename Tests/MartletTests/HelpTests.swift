import ArgumentParser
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
    private func page(of command: any ParsableCommand.Type, _ flag: String) -> String {
        Help([flag]).text { Martlet.helpMessage(for: command, columns: $0) }
    }

    private func flags(in text: String) throws -> [String] {
        try #require(HelpPage(text)).sections.flatMap(\.entries).compactMap(HelpPage.flag)
    }

    @Test("of serve has the common flags on one screen")
    func serve() throws {
        let text = page(of: Serve.self, "--help")
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 42 && lines.allSatisfy { $0.count <= 80 }, "\(text)")
        #expect(try flags(in: text).first == "--data-dir")
        #expect(text.contains("'martlet serve --help-all'") && !text.contains("--audit-log-path"))
    }

    @Test("has every flag once with --help-all, and the common ones first", arguments: ["serve", "dev"])
    func all(command: String) throws {
        let type: any ParsableCommand.Type = command == "serve" ? Serve.self : Dev.self
        let common = try flags(in: page(of: type, "--help"))
        let all = try flags(in: page(of: type, "--help-all"))
        let declared = try flags(in: Martlet.helpMessage(for: type, columns: 80))
        #expect(all.sorted() == declared.sorted() && all.count > common.count + 100)
        #expect(all.starts(with: common) && common.contains("--simulated-nodes"))
        #expect(try #require(Help.commonServerFlags[command]).isSubset(of: common))
    }

    @Test("groups the flags of --help-all by topic")
    func topics() throws {
        let sections = try #require(HelpPage(page(of: Serve.self, "--help-all"))).sections
        func heading(of flag: String) -> String? {
            sections.first { $0.entries.compactMap(HelpPage.flag).contains(flag) }?.heading
        }
        #expect(heading(of: "--service-account-issuer") == "SERVICE ACCOUNTS:")
        #expect(heading(of: "--service-node-port-range") == "NETWORK:")
        #expect(heading(of: "--kubelet-certificate-authority") == "KUBELETS:")
        #expect(heading(of: "--log-format") == "OTHER OPTIONS:")
    }

    @Test("leaves --help-all to the command that dev runs")
    func commandOfDev() {
        #expect(Help(["dev", "--", "tool", "--help-all"]).words == ["dev", "--", "tool", "--help-all"])
    }

    @Test("wraps paragraphs once, and examples never")
    func wrapping() throws {
        let example = "    " + String(repeating: "example ", count: 12) + "end"
        let word = String(repeating: "x", count: 39)
        #expect(
            HelpPage.reflowed("\(word)\n\(word) \(word)\nend:\n\n\(example)\n\n- a\n- b")
                == "\(word) \(word)\n\(word) end:\n\n\(example)\n\n- a\n- b")
        #expect(try printed("store", "--help-all").contains("\n  See 'martlet help store <subcommand>'"))
    }

    @Test("wraps a long usage line between its flags")
    func usage() throws {
        let usage = try #require(HelpPage(try printed("store", "import", "--help"))).usage
        let lines = usage.split(separator: "\n")
        #expect(lines.count > 1 && lines.allSatisfy { $0.count <= 80 && $0.hasSuffix("]") }, "\(usage)")
        #expect(usage.contains("[--etcd-snapshot <etcd-snapshot>]") && usage.contains("[--data-dir <data-dir>]"))
    }

    @Test("has the version as a command and as a flag")
    func version() throws {
        #expect(try printed("version").hasPrefix(Martlet.version) && printed("--version") == printed("version"))
    }
}
