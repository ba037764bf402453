import APIClient
import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import Controllers

@Suite("SELinux labels of volumes")
struct VolumeLabelTests {
    /// `pod a/web volume=v label=...` is a pod that wants a volume, `gone a/web` one that has ended. Each expected line
    /// is an event.
    @Test("conflict between pods", arguments: try Case.load("volume-labels"))
    func conflicts(_ example: Case) {
        var labels = VolumeLabels()
        var told: [String] = []
        for line in example.script {
            let parts = line.name.split(separator: "/").map(String.init)
            let key = ObjectKey(namespace: parts[0], name: parts[1])
            let pod = CoreV1.Pod {
                guard let policy = line["policy"] else { return }
                $0.spec.securityContext = CoreV1.PodSecurityContext { $0.seLinuxChangePolicy = policy }
            }
            let use = pod.use(label: line["label"] ?? "", isMountedWithLabel: !line.says("unlabeled"))
            let found = labels.set(key, line.verb == "gone" ? [:] : [line["volume"] ?? "v": use])
            told += found.map { "\($0.pod.namespace)/\($0.pod.name) \($0.reason): \($0.message)" }
        }
        #expect(told == example.expected.filter { !$0.hasPrefix("left ") })
        #expect(["left \(labels.conflicts.count)"] == example.expected.filter { $0.hasPrefix("left ") })
    }

    @Test("of one pod are compared with at most 16 others")
    func manyConflicts() {
        var labels = VolumeLabels()
        let counts = (0..<40).map {
            labels.set(
                ObjectKey(namespace: "a", name: "\($0)"), ["v": .init(label: ":::s0:c\($0)", policy: "MountOption")]
            ).count
        }
        #expect(counts == (0..<40).map { 2 * min($0, 16) })
        #expect(labels.conflicts.count == 40 * 16)
    }

    @Test("are those of the containers, or else of the pod")
    func labels() {
        func options(_ level: String) -> CoreV1.SELinuxOptions { CoreV1.SELinuxOptions { $0.level = level } }
        let pod = CoreV1.Pod {
            $0.spec.securityContext = CoreV1.PodSecurityContext { $0.seLinuxOptions = options("s0:c1") }
            $0.spec.containers = [nil, "s0:c2"].map { level in
                CoreV1.Container {
                    $0.volumeMounts = [CoreV1.VolumeMount { $0.name = "data" }]
                    if let level {
                        $0.securityContext = CoreV1.SecurityContext { $0.seLinuxOptions = options(level) }
                    }
                }
            }
        }
        #expect(pod.volumeLabels == ["data": [":::s0:c1", ":::s0:c2"]])
    }
}
