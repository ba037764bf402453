import Registry
import Testing
import Wire

@testable import ControlPlane

@Suite("Members compare their facts")
struct MemberComparisonTests {
    /// Each letter is a key, and the first one signs.
    private func member(_ number: Int, _ keys: String, since: Int64 = 0) -> KnownMember {
        let keys = SharedKeys(tokenKeys: keys.map { "\($0)" }, issuers: ["i"], audiences: ["a"])
        let facts = MemberFacts(name: "n\(number)", keys: keys, keysSince: since, policyFields: PolicyFields.known)
        return KnownMember(id: "\(number)", name: facts.name, facts: facts, isRunning: true)
    }

    private func unready(_ members: [KnownMember]) -> [String] { MemberComparison(members).keyConflicts.keys.sorted() }

    /// Each letter is a key, and `-` is identity.
    private func encryption(_ resource: String, _ keys: String) throws -> EncryptionFingerprints {
        let providers = keys.map { key in
            key == "-"
                ? "{identity: {}}" : "{aesgcm: {keys: [{name: k, secret: \(String(repeating: key, count: 32))}]}}"
        }
        let text = """
            apiVersion: apiserver.config.k8s.io/v1
            kind: EncryptionConfiguration
            resources: [{resources: ["\(resource)"], providers: [\(providers.joined(separator: ", "))]}]
            """
        return EncryptionFingerprints(try EncryptionConfiguration(Value(yaml: Array(text.utf8))))
    }

    @Test func theMinorityOrTheNewerKeysAreNotReady() {
        #expect(unready([member(1, "b"), member(2, "a", since: 5), member(3, "a", since: 5)]) == ["1"])
        #expect(unready([member(1, "b", since: 9), member(2, "a", since: 5)]) == ["1"])
        var stopped = member(2, "a")
        stopped.isRunning = false
        #expect(unready([member(1, "b", since: 9), stopped]).isEmpty)
    }

    @Test func aRotationKeepsAllReady() {
        var members = (0..<3).map { member($0, "a") }
        for step in ["ab", "ba", "b"] {
            for index in members.indices {
                members[index] = member(index, step)
                #expect(unready(members).isEmpty)
            }
        }
    }

    @Test func withAnyKeysSomeAreReadyAndTheseAcceptEachOther() {
        let choices = ["a", "b", "ab", "ba", "ca"]
        for combination in 0..<625 {
            let members = [1, 5, 25, 125].map { member($0, choices[combination / $0 % 5]) }
            let losers = unready(members)
            let ready = members.filter { !losers.contains($0.id) }.compactMap { $0.facts?.keys.tokenKeys }
            #expect(!ready.isEmpty && losers == unready(members.reversed()))
            for signer in ready { #expect(ready.allSatisfy { $0.contains(signer[0]) }) }
        }
    }

    @Test func encryptionKeysAreComparedByResourceAndSecret() throws {
        let steps =
            try [EncryptionFingerprints()] + ["-a", "a-", "a", "ab", "ba", "b"].map { try encryption("secrets", $0) }
        for (old, new) in zip(steps, steps.dropFirst()) {
            #expect(old.missingKey(of: new) == nil && new.missingKey(of: old) == nil)
        }
        let secrets = try encryption("secrets", "a")
        #expect(secrets.missingKey(of: steps[0])?.key == "identity")
        #expect(try secrets.missingKey(of: encryption("secrets", "b"))?.resource == "secrets")
        #expect(try secrets.missingKey(of: encryption("*.", "a-"))?.resource == "*.")
        #expect(try encryption("*.*", "a-").missingKey(of: secrets) == nil)
    }

    @Test func aSettingThatOneVersionLacksIsNoDifference() {
        var members = (1...3).map { member($0, "a") }
        members[0].facts?.settings = ["--x": "", "--new": "1"]
        for index in 1...2 { members[index].facts?.settings = ["--x": "on"] }
        #expect(
            MemberComparison(members).differences.map(\.message)
                == ["--x differs (on on n2, n3; not set on n1): use the same on all members"])
    }

    @Test func aRunningMemberBeforeThePreviousReleaseIsNamed() {
        var members = (1...5).map { member($0, "a") }
        for (index, version) in ["0.4.0", "0.5.0", "0.10.0", "0.2.0"].enumerated() {
            members[index].facts?.version = version
        }
        members[3].isRunning = false
        let sentence = "n1 runs 0.4.0, but this version works only with members of 0.5.0 or later"
        #expect(MemberComparison(members).versionProblems == ["\(sentence): stop n1 and upgrade it"])
    }

    @Test func aFieldIsLackingUntilAllHavePublishedIt() {
        var members = [member(1, "a"), member(2, "a"), KnownMember(id: "3", name: "n3")]
        members[0].facts?.policyFields.insert("spec.later")
        members[1].isRunning = false
        let comparison = MemberComparison(members)
        #expect(comparison.names(lacking: "spec.strategy").isEmpty)
        #expect(comparison.names(lacking: "spec.rebalance.mode") == ["n3"])
        #expect(comparison.names(lacking: "spec.later") == ["n2", "n3"])
    }

    @Test func aMemberRunsWhileItRenewsItsRecordWhateverItsClockShows() throws {
        var facts = try #require(member(1, "a").facts)
        var observed = ObservedFacts()
        func isRunning(revision: Int64, at seconds: Int) throws -> Bool? {
            let record = ObservedFacts.Record(id: "1", revision: revision, bytes: try facts.encoded())
            observed.observe([record], uptime: .seconds(seconds), nowSeconds: 1000)
            return observed.members(uptime: .seconds(seconds)).first?.isRunning
        }
        #expect(try isRunning(revision: 1, at: 0) == false)
        #expect(try isRunning(revision: 2, at: 5) == true)
        #expect(try isRunning(revision: 2, at: 19) == true)
        #expect(try isRunning(revision: 2, at: 20) == false)
        facts.isStopped = true
        #expect(try isRunning(revision: 3, at: 21) == false)
    }

    @Test func recordsOfOtherVersionsStayReadable() {
        let first = """
            {"name":"n1","version":"0.1.0","commit":"","api":"","keysSince":1,"settings":{},"policyFields":[],
             "keys":{"tokenKeys":[],"issuers":[],"audiences":[],"encryption":{"keys":{}}},
             "renewedAt":1,"isStopped":false,"later":1}
            """
        #expect(MemberFacts.decoded(Array(first.utf8))?.name == "n1")
        #expect(MemberFacts.decoded(Array("{".utf8)) == nil)
    }
}
