import CommandSupport
import ControlPlane
import Testing

@testable import martlet

@Suite("A command line in Go's syntax")
struct GoCommandLineTests {
    private func line(_ text: String) -> GoCommandLine {
        GoCommandLine(text.split(separator: " ").map(String.init), of: [.apiServer, .controllerManager])
    }

    @Test(arguments: [
        ("--anonymous-auth=True --allow-privileged", "--anonymous-auth=true --allow-privileged=true"),
        ("--anonymous-auth false --leader-elect=0", "--anonymous-auth=false --leader-elect=false"),
        ("--secure_port 1 -v=2 -v 3", "--secure-port=1 --v=2 --v=3"),
        ("--feature-gates=A=true --own a --feature-gates B=false", "--feature-gates=A=true,B=false --own a"),
        ("--goaway-chance 0.001 --profiling=False --cloud-config= --secure-port=1", "--secure-port=1"),
        ("--emulated-version=kube=1.36 --profiling --storage-backend=etcd3", ""),
        ("--disable-force-detach-on-timeout", "--disable-force-detach-on-timeout=true"),
    ])
    func isTranslated(_ given: String, _ expected: String) {
        #expect(line(given).problems.isEmpty)
        #expect(line(given).words.joined(separator: " ") == expected)
    }

    @Test func keepsAnEmptyValueThatIsNotTheDefault() {
        let found = line(
            "--authorization-mode= --tls-cert-file= --etcd-prefix= --feature-gates=A=true --feature-gates=")
        #expect(found.words == ["--authorization-mode", "", "--etcd-prefix", "", "--feature-gates=A=true"])
    }

    @Test func hasOnlyValuesReportedThatAskForSomethingElse() {
        #expect(line("--profiling=False --kubelet-port=10250").ignored.isEmpty)
        #expect(line("--profiling --kubelet-port=1").ignored == ["profiling", "kubelet-port"])
    }

    @Test func hasAllItsProblemsReported() {
        let found = line(
            "--disable-http2-serving --anonymous-auth=yes --tracing-config-file a --storage-backend=etcd2 --secure-port"
        ).problems
        #expect(
            found.map(\.flag) == [
                "--disable-http2-serving", "--anonymous-auth", "--tracing-config-file", "--storage-backend",
                "--secure-port",
            ])
    }
}
