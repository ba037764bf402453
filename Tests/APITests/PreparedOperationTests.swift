@testable import API
import Authentication
import Authorization
import Kubernetes
import Registry
import SeededRandomness
import Testing
import Wire

@Suite("Requests of a stream that share a prepared operation")
struct PreparedOperationTests {
    @Test("have the results of unprepared ones", arguments: Seeds.of(1...3))
    func sameResults(seed: UInt64) async throws {
        let worlds = [try await World(), try await World()]
        let prepared = [PreparedOperation(), nil]
        var random = SeededRandom(seed: seed)
        let choices: [[String]] = [
            ["create", "update", "patch"], ["configmaps", "secrets", "namespaces"], ["a", "default"], ["", "status"],
            ["x", "y"], ["", "All"], ["one/1", "two/1"], ["application/json", "application/merge-patch+json"],
            ["system:masters", "guests"],
        ]
        let usual = choices.map { $0[0] }
        var chosen = usual
        var statuses: Set<Int> = []
        for step in 0..<400 {
            // Each request differs from the one before in one respect at most.
            let index = Int(random.next() % UInt64(choices.count))
            chosen[index] =
                random.next() % 3 == 0
                ? choices[index][Int(random.next() % UInt64(choices[index].count))] : usual[index]
            let name = "o\(random.next() % 20)"
            var request = ObjectRequest(
                caller: UserInfo(name: "user", groups: [chosen[8]]),
                target: RequestTarget(
                    verb: chosen[0], group: "", version: "v1", resource: chosen[1],
                    namespace: chosen[1] == "namespaces" ? nil : chosen[2], name: chosen[0] == "create" ? nil : name,
                    subresource: chosen[3].isEmpty ? nil : chosen[3]),
                parameters: QueryParameters(
                    [("fieldManager", chosen[4] == "x" ? "" : "y"), ("dryRun", chosen[5])].filter { !$0.1.isEmpty }))
            (request.userAgent, request.mediaType) = (chosen[6], chosen[7])
            request.body = Array(#"{"metadata":{"name":"\#(name)","labels":{"step":"\#(step)"}}}"#.utf8)
            var answers: [String] = []
            for (world, prepared) in zip(worlds, prepared) {
                request.prepared = prepared
                let result = await world.server.respond(to: request).result
                statuses.insert(result.httpStatus)
                switch result {
                case .success(.object(let object, _)):
                    let metadata = try object.tree().metadata
                    let managers = metadata.managedFields.map(\.manager)
                    answers.append(
                        "\(object.type.kind) \(metadata.namespace)/\(metadata.name) \(object.revision) \(managers)")
                default: answers.append("\(result)")
                }
            }
            try #require(answers[0] == answers[1], "step \(step): \(chosen)")
        }
        #expect(statuses.isSuperset(of: [200, 201, 403, 404, 409, 415]), "\(statuses)")
    }
}
