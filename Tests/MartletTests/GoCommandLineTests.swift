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
        ("--legacy-service-account-token-clean-up-period=8760h0m0s --max-endpoints-per-slice=100", ""),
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

    @Test func hasAllItsProblemsReported() {
        let found = line("--profiling --anonymous-auth=yes --tracing-config-file a --kubelet-port=1 --secure-port")
            .problems
        #expect(
            found.map(\.flag) == [
                "--profiling", "--anonymous-auth", "--tracing-config-file", "--kubelet-port", "--secure-port",
            ])
    }
}
