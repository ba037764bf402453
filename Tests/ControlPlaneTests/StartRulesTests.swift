import CommandSupport
import Joining
import Testing

@testable import ControlPlane
@testable import Store

@Suite("A start must fit its data directory")
struct StartRulesTests {
    private let n3 = RecordedMember(name: "n3", peerAddress: "10.0.0.3:6480", others: ["n1", "n2"])

    private func rules(_ served: ServedRecord.Backend?, _ words: String, name: String = "n3") throws -> StartRules {
        let words = words.split(separator: " ")
        var flags = ClusterPlan.Flags(name: name)
        if words.contains("peer") { flags.peerListen = "10.0.0.9:6480" }
        if words.contains("join") { flags.join = "https://10.0.0.1:6480" }
        if words.contains("founder") { flags.initialCluster = "n1=https://10.0.0.1:6480,n3=https://10.0.0.3:6480" }
        return StartRules(
            directory: "d", record: ServedRecord(backend: served), hasLog: words.contains("log"),
            plan: try ClusterPlan(flags), isNameGiven: words.contains("name"), usesEtcd: words.contains("etcd"))
    }

    /// Returns the flag or file that a refusal begins with.
    private func refused(_ check: () throws -> Void) -> String? {
        do { try check() } catch {
            return String(CommandError(ofServer: error).description.prefix { $0 != " " && $0 != "," })
        }
        return nil
    }

    @Test func theBackEndStays() {
        let cases: [(ServedRecord.Backend?, String, String?)] = [
            (nil, "", nil), (nil, "log etcd", nil), (.log, "log", nil), (.log, "", "d/log"), (.log, "peer", "d/log"),
            (.log, "founder", nil), (.log, "join", nil), (.log, "log etcd", "--etcd-servers"), (.log, "etcd", nil),
            (.etcd, "etcd", nil), (.etcd, "", "--etcd-servers"), (.etcd, "log", "--etcd-servers"),
            (.etcd, "founder", "--etcd-servers"), (.etcd, "join", nil), (.either, "log", nil),
            (.either, "log etcd", nil), (.either, "", "d/log"),
        ]
        for (served, words, expected) in cases {
            #expect(
                refused { try rules(served, words).checkStorage() } == expected,
                "\(served?.rawValue ?? "new"): \(words)")
        }
    }

    @Test func aMemberNeedsItsPeerPortAndItsName() throws {
        #expect(refused { try rules(nil, "log").check(n3) } == "--peer-listen")
        #expect(refused { try rules(nil, "log join").check(n3) } == "--peer-listen")
        #expect(refused { try rules(nil, "log peer name").check(n3) } == nil)
        #expect(refused { try rules(nil, "log peer name", name: "n4").check(n3) } == "--name")
        var renamedHost = try rules(.log, "log peer", name: "new-host")
        renamedHost.record.member = "n3"
        #expect(refused { try renamedHost.check(n3) } == nil)
        renamedHost.record.member = "n2"
        #expect(refused { try renamedHost.check(n3) } == "--name")
    }

    @Test func aSingleMemberMayChangeButCannotJoin() throws {
        let left = RecordedMember(name: "n2", peerAddress: "10.0.0.2:6480", others: [])
        for words in ["log", "log peer name", "log founder", "log join"] {
            #expect(refused { try rules(.log, words).check(left) } == nil)
        }
        let unnamed = RecordedMember(name: "", peerAddress: "", others: [])
        #expect(refused { try rules(nil, "log founder").check(unnamed) } == "--initial-cluster")
        var neverJoined = try rules(.log, "log join")
        neverJoined.record.namedOthers = false
        #expect(refused { try neverJoined.check(left) } == "--join")
    }

    @Test func theClusterStays() throws {
        #expect(refused { try rules(nil, "").check(cluster: nil) } == nil)
        var served = try rules(.log, "log")
        #expect(refused { try served.check(cluster: "b") } == nil)
        #expect(refused { try served.check(cluster: nil) } == "d/log")
        served.record.cluster = "a"
        #expect(refused { try served.check(cluster: "a") } == nil)
        #expect(refused { try served.check(cluster: "b") } == "d/log")
    }

    @Test func noKeyOfAClusterIsGenerated() throws {
        func missing(_ rules: StartRules) -> [String] {
            ServedRecord.KeyFile.allCases.compactMap { file in
                refused { try rules.checkKeyFiles { $0 != rules.path(of: file) } }
            }
        }
        let both = ["d/pki/ca.crt", "d/pki/sa.key"]
        #expect(missing(try rules(nil, "log")) == [], "the empty record permits it")
        #expect(missing(try rules(.log, "log")) == both)
        var found = try rules(nil, "log")
        found.record = ServedRecord(
            inferredFrom: DirectoryContents(hasLog: true, hasEtcdCopy: false, hasKubeconfig: false))
        #expect(missing(found) == both)
        found.record.keyFiles = ServedRecord.KeyFile.allCases
        #expect(missing(found) == both + ["d/pki/front-proxy-ca.key"])
        found.plan = try rules(nil, "join").plan
        #expect(missing(found) == both)
        found.isSigningKeyGiven = true
        #expect(missing(found) == ["d/pki/ca.crt"])
        found.record.backend = .log
        #expect(missing(found) == both)
    }

    @Test func aSigningKeyMayBeReplacedButNotDropped() throws {
        var served = try rules(.log, "log")
        served.record.signingKey = "a"
        #expect(try served.checkSigningKey(accepted: ["b"]) != nil)
        served.record.isSigningKeyGiven = true
        #expect(try served.checkSigningKey(accepted: ["b", "a"]) == nil)
        #expect(refused { _ = try served.checkSigningKey(accepted: ["b"]) } == "--service-account-signing-key-file")
    }
}
