import CaseFiles
import SchedulerScript
import StrategyHost
import Testing

@Suite struct ShippedStrategies {
    @Test(arguments: try Case.load("spread"))
    func spread(_ example: Case) throws {
        try play(example, with: "spread")
    }

    @Test(arguments: try Case.load("bin-packing"))
    func packing(_ example: Case) throws {
        try play(example, with: "bin-packing")
    }

    @Test(arguments: try Case.load("affinity"))
    func affinity(_ example: Case) throws {
        try play(example, with: "affinity")
    }

    @Test(arguments: try Case.load("interface"))
    func interface(_ example: Case) throws {
        try play(example, with: "curious")
    }

    @Test(arguments: try Case.load("added-rules"))
    func addedRules(_ example: Case) throws {
        try play(example, with: "released-1-4")
    }

    /// The first line of an example may be `config JSON`.
    private func play(_ example: Case, with id: String) throws {
        let config = example.given.first.flatMap { $0.hasPrefix("config ") ? String($0.dropFirst(7)) : nil }
        let host = host(try PluginDirectory(id).load(id, config: config))
        #expect(try Script.play(Array(example.given.dropFirst(config == nil ? 0 : 1)), host: host) == example.expected)
        #expect(host.failure == nil)
    }
}
