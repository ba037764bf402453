import Kubernetes
@testable import Moves
@testable import Scheduler
import Testing
import Wire

@Suite("What a replacement lacks")
struct AdmissionLossTests {
    private func pod(_ spec: String) throws -> CoreV1.Pod {
        let text = "{apiVersion: v1, kind: Pod, spec: {\(spec)}}"
        return CoreV1.Pod(unchecked: try ObjectCodec.decode(Array(text.utf8), .yaml, default: nil).object)
    }

    @Test(
        arguments: [
            ("containers: [{name: a}, {name: proxy}]", "containers: [{name: a}]", "the container proxy"),
            ("containers: [{name: a}, {name: proxy}]", "containers: [{name: a}], initContainers: [{name: proxy}]", nil),
            ("containers: [{name: a, image: '1', env: [{name: X}]}]", "containers: [{name: a, image: '2'}]", nil),
            ("containers: [{name: a, env: [{name: X}]}]", "containers: [{name: a}]", "the variable X of container a"),
            (
                "containers: [{name: a, volumeMounts: [{name: t-1, mountPath: /t}, {name: v, mountPath: /v}]}]",
                "containers: [{name: a, volumeMounts: [{name: t-2, mountPath: /t}]}]", "the volume at /v of container a"
            ),
            ("securityContext: {runAsUser: 7}", "securityContext: {}", "securityContext.runAsUser=7"),
            (
                "containers: [{name: a, securityContext: {capabilities: {drop: [ALL]}}}]", "containers: [{name: a}]",
                #"securityContext.capabilities.drop="ALL" of container a"#
            ),
        ] as [(String, String, String?)])
    func loss(old: String, new: String, expected: String?) throws {
        #expect(try pod(new).loss(since: pod(old), comparesSecurity: true) == expected)
        #expect(try pod(old).loss(since: pod(old), comparesSecurity: true) == nil)
    }
}
