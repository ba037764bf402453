import Testing
import WireProgram

@testable import martlet

@Suite("Commands that people guess")
struct GuessedCommandTests {
    @Test(arguments: [
        ("docter", "martlet doctor"), ("store snapshto x", "martlet store snapshot"),
        ("store member ls", "martlet store member list"), ("advise --json", "martlet scheduler advise"),
        ("backup", "martlet store snapshot"), ("member add n2", "martlet store member"),
        ("encode -f x", "martlet-wire encode"), ("start", "martlet serve"), ("store xyzzy", "martlet store --help"),
    ])
    func getAHint(line: String, meant: String) {
        let words = line.split(separator: " ").map(String.init)
        #expect(CommandHint.message(for: words, of: Martlet.self, others: [MartletWire.self])?.contains(meant) == true)
    }

    @Test(arguments: ["store member add n2", "help store", "store --nonsense", "drain docter"])
    func getNoHintIfTheyExist(line: String) {
        #expect(CommandHint.message(for: line.split(separator: " ").map(String.init), of: Martlet.self) == nil)
    }

    @Test func takeBothSpellingsOfJSON() throws {
        for spelling in [["-o", "json"], ["-ojson"], ["-o=json"], ["--output", "json"], ["--output=json"]] {
            #expect(JSONSpelling.translated(["doctor"] + spelling + ["x"]) == ["doctor", "--json", "x"])
        }
        #expect(JSONSpelling.translated(["dev", "--", "kubectl", "-o", "json"]) == nil)
        #expect(JSONSpelling.translated(["doctor", "-o"]) == nil)
        let list = try Martlet.parsed(["store", "member", "list", "-o", "json"])
        #expect((list as? StoreCommand.Member.List)?.status.json == true)
    }
}
