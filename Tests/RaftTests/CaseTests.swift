import CaseFiles
import Testing

/// Difficult situations from the literature, step by step. `Cases/commands.txt` explains the commands.
@Suite struct CaseTests {
    @Test(arguments: [
        "commands", "elections", "replication", "reads", "membership", "transfer", "snapshots", "disks", "peers",
        "full-disks",
    ])
    func printsTheExpectedOutput(_ name: String) throws {
        var script = Script()
        for difference in try Transcript(name).differences(executing: { try script.run($0) }) {
            Issue.record("Cases/\(name).txt, \(difference)")
        }
    }
}
