import CaseFiles
import Kubernetes
import Testing
import Wire

@testable import SimulatedNodes

@Suite("A kubelet's checks on a simulated node")
struct KubeletChecksTests {
    /// `spec` lines are the pod's spec in YAML. `configmap NAME` and `secret NAME` have their data as settings. The output
    /// has the events, and then the pod's status in strict mode.
    @Test(arguments: try Case.load("checks"))
    func finds(_ example: Case) throws {
        let metadata = ["annotations", "labels"].map { "\($0): {\(example.lines($0).joined())}" }
        let pod = try pod(spec: example.lines("spec").joined(separator: ", "), metadata: metadata)
        var sources = PodSources()
        var problems = StartChecks(pod: pod).problems(&sources)
        while let reference = sources.wanted.first {
            let start = "\(reference.kind.rawValue.lowercased()) \(reference.name) "
            let line = example.given.first { "\($0) ".hasPrefix(start) }.map(Line.init)
            let content: PodSources.Content? = line.map {
                .found(data: $0.settings.filter { $0.key != "binary" }, binaryKeys: Set($0.list("binary")))
            }
            sources.record(content ?? .missing, of: reference)
            problems = StartChecks(pod: pod).problems(&sources)
        }
        if let rejection = AdmissionChecks(pod: pod).problem(onSystem: "linux") { problems.append(rejection) }
        problems += AnnotationChecks.problems(of: pod)
        let place = NodeLocation(0, NodeTemplate())
        var simulated = SimulatedPod(pod: pod, place: place, podIP: "10.128.0.1", now: Timestamp(seconds: 100))
        simulated.problems = problems
        guard case .report(let status, _) = simulated.step() else {
            Issue.record("a new pod gets a status")
            return
        }
        #expect(problems.map { "\($0.reason): \($0.message)" } + [summary(status)] == example.expected)
    }

    @Test("reads nothing for a pod that references nothing, or that runs")
    func cost() throws {
        var sources = PodSources()
        let token = "{name: kube-api-access-x, projected: {sources: [{configMap: {name: kube-root-ca.crt}}]}}"
        let mount = "{name: kube-api-access-x, mountPath: /t}"
        let plain = try pod(spec: "volumes: [\(token)], containers: [{name: c, image: c, volumeMounts: [\(mount)]}]")
        #expect(StartChecks(pod: plain).problems(&sources).isEmpty)
        var running = try pod(spec: "containers: [{name: c, image: c, envFrom: [{secretRef: {name: s}}]}]")
        let place = NodeLocation(0, NodeTemplate())
        let step = SimulatedPod(pod: running, place: place, podIP: "10.128.0.1", now: Timestamp(seconds: 100)).step()
        if case .report(let status, _) = step { running.status = status }
        #expect(StartChecks(pod: running).problems(&sources).isEmpty)
        #expect(sources.wanted.isEmpty)
    }

    @Test(arguments: [
        "a", "nginx:1.27", "a/b/c_d__e.f--g:_V1.x-", "localhost/a", "localhost:5000", "Registry/a", "r.example:443/a:b",
        "[::1]:5000/a", "under_score.example/a", "a@sha256:" + String(repeating: "0", count: 64),
        "a:b@sha512:" + String(repeating: "f", count: 128),
    ])
    func validImage(_ image: String) { #expect(ImageReference.problem(image) == nil) }

    @Test(arguments: [
        "", "a:", ":b", "/a", "a/", "a//b", "a:b:c", "a:${TAG}", "a:<nil>", "a:1+build", "a:-b", "a b", "a___b", "a..b",
        "a-", "https://r.example/a", "r.example:port/a", "-r.example/a", "a@", "a@sha256:abc", "ü",
        "a:" + String(repeating: "b", count: 129),
    ])
    func invalidImage(_ image: String) { #expect(ImageReference.problem(image) == "invalid reference format") }

    @Test("names what else is wrong with an image")
    func imageMessages() {
        let digits = String(repeating: "a", count: 64)
        for (image, message) in [
            ("Nginx", "invalid reference format: repository name (library/Nginx) must be lowercase"),
            ("r.example/A:b", "invalid reference format: repository name (A) must be lowercase"),
            (digits, "invalid repository name (\(digits)), cannot specify 64-byte hexadecimal strings"),
            ("a@md5:\(digits)", "unsupported digest algorithm"),
            ("a@sha256:\(digits)a", "invalid checksum digest length"),
            ("a@sha256:\(digits.uppercased())", "invalid checksum digest format"),
            (String(repeating: "z", count: 250), "repository name must not be more than 255 characters"),
        ] {
            #expect(ImageReference.problem(image) == message)
        }
    }

    private func pod(spec: String, metadata: [String] = []) throws -> CoreV1.Pod {
        let text = """
            {apiVersion: v1, kind: Pod, spec: {\(spec)}, status: {phase: Pending},
             metadata: {\((["name: web, namespace: shop, uid: u1"] + metadata).joined(separator: ", "))}}
            """
        let object = try ObjectCodec.decode(Array(text.utf8), .yaml).object
        return try #require(CoreV1.Pod(object))
    }

    private func summary(_ status: CoreV1.PodStatus) -> String {
        let all = status.initContainerStatuses + status.containerStatuses + status.ephemeralContainerStatuses
        let states = all.map { container in
            let running = container.ready ? "ready" : container.started == true ? "unready" : "starting"
            return
                "\(container.name) \(container.state.waiting?.reason ?? container.state.terminated?.reason ?? running)"
        }
        let conditions = status.conditions.filter { $0.status == "True" && $0.type != "PodScheduled" }.map(\.type)
        return "\(status.phase): "
            + (states + conditions + [status.reason].filter { !$0.isEmpty }).joined(separator: ", ")
    }
}
