import Kubernetes
@testable import Scheduler
import SchedulerEngine
import Testing
import Wire

@Suite("Descriptions of replicas")
struct RecentReplicasTests {
    private static let first = """
        {"apiVersion":"v1","kind":"Pod","metadata":{"name":"a","namespace":"n","generation":1,"labels":{"app":"a"},
          "ownerReferences":[{"uid":"1","controller":true}]},
         "spec":{"volumes":[{"name":"t1","image":null}],"nodeName":"n1","nodeSelector":{"disk":"ssd"},
          "containers":[{"image":"i:1","ports":[{"hostPort":80}],"resources":{"requests":{"cpu":"1"}},
            "volumeMounts":[{"name":"t1"}],"restartPolicyRules":[{"action":"Restart"}]}],
          "initContainers":[{"image":"i:3"}],"tolerations":[{"key":"k"}],
          "affinity":{"podAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":[{"topologyKey":"z"}]}}},
         "status":{"containerStatuses":[{"allocatedResources":{"cpu":"3"}}]}}
        """

    private func pod(_ json: String, isEncoded: Bool) throws -> CoreV1.Pod {
        let tree = try ObjectCodec.decode(Array(json.utf8), .json).object
        return CoreV1.Pod(unchecked: isEncoded ? try ObjectCodec.message(ObjectCodec.bytes(tree), as: tree.type) : tree)
    }

    @Test(
        "are those of each pod alone, wherever it differs from the one before",
        arguments: [
            ("t1", "t2"), ("n1", "n2"), (#""app":"a""#, #""app":"b""#), (#":"n""#, #":"m""#), ("ssd", "hdd"),
            ("i:1", "i:2"), ("i:3", "i:4"), ("80", "81"), (#""cpu":"1""#, #""cpu":"2""#), (#""k""#, #""l""#),
            (#""z""#, #""y""#), ("Restart\"", "RestartAllContainers\""), ("null", #"{"reference":"v:1"}"#),
            (#""generation":1"#, #""generation":2"#),
        ], [true, false])
    func differences(change: (String, String), isEncoded: Bool) throws {
        let known = RecentReplicas()
        _ = PodDescription(try pod(Self.first, isEncoded: isEncoded), known: known)
        let second = try pod(Self.first.replacing(change.0, with: change.1), isEncoded: isEncoded)
        #expect("\(PodDescription(second, known: known))" == "\(PodDescription(second))")
    }

    @Test("share their traits if only the node and the token volume differ")
    func shared() throws {
        let known = RecentReplicas()
        let gpus = Self.first.replacing(#""cpu":"1""#, with: #""a.example/gpu":"1""#)
        let pods = try [gpus, gpus.replacing("t1", with: "t2").replacing("n1", with: "n2")].map {
            PodDescription(try pod($0, isEncoded: true), known: known)
        }
        #expect(pods[0].containerDevices != nil && pods[0].containerDevices === pods[1].containerDevices)
    }

    @Test("are kept until the pod that they were derived from is deleted")
    func deleted() throws {
        let known = RecentReplicas()
        let gpus = Self.first.replacing(#""cpu":"1""#, with: #""a.example/gpu":"1""#)
        let pods = try ["u1", "u2"].map {
            try pod(gpus.replacing(#""name":"a""#, with: #""uid":"\#($0)""#), isEncoded: true)
        }
        let first = try #require(PodDescription(pods[0], known: known).containerDevices)
        known.forget(pods[1].metadata)
        #expect(PodDescription(pods[1], known: known).containerDevices === first)
        known.forget(pods[0].metadata)
        #expect(PodDescription(pods[1], known: known).containerDevices !== first)
    }

    @Test("are not kept if they are large")
    func large() throws {
        let known = RecentReplicas()
        let json = Self.first.replacing(#""cpu":"1""#, with: #""a.example/gpu":"1""#)
            .replacing("t1", with: String(repeating: "t", count: RecentReplicas.podBytesMax))
        let pods = try [json, json].map { PodDescription(try pod($0, isEncoded: true), known: known) }
        #expect(pods[0].containerDevices != nil && pods[0].containerDevices !== pods[1].containerDevices)
    }
}
