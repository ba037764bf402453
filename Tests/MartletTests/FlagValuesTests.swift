import ArgumentParser
import Testing

@testable import martlet

@Suite("The values of flags")
struct FlagValuesTests {
    @Test("are those of the command line and the defaults, without secrets")
    func serve() throws {
        let words = [
            "--data-dir", "/d", "--join-token", "secret", "--service-account-issuer", "https://a",
            "--service-account-issuer", "https://b", "--anonymous-auth", "false",
        ]
        let flags = FlagValues.all(of: try Serve.parse(words))
        #expect(flags["data-dir"] == "/d" && flags["join-token"] == "CLASSIFIED")
        #expect(flags["service-account-issuer"] == "https://a,https://b")
        #expect(flags["anonymous-auth"] == "false" && flags["max-requests-inflight"] == "400")
        #expect(flags["token-auth-file"] == "" && flags["oidc-issuer-url"] == "")
        #expect(flags["v"] == "0")
    }

    @Test("have the names that the command line takes")
    func names() throws {
        let commands: [any ParsableCommand.Type] = [
            Serve.self, APIServerProgram.self, ControllerManagerProgram.self, SchedulerProgram.self,
        ]
        for command in commands {
            let listed = FlagValues.all(of: try command.parse([])).keys.map { "--\($0)" }
            let declared = HelpTests.flags(in: command.helpMessage(columns: Help.columns))
            let unlisted: Set<String> = ["--help", "--version"]
            #expect(Set(listed).symmetricDifference(declared).subtracting(unlisted) == [], "\(command)")
        }
    }
}
