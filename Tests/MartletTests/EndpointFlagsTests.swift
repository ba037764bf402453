@testable import ControlPlane
import CommandSupport
import KubeClient
import Kubernetes
import Testing

@testable import martlet

@Suite("The address of a cluster for its nodes")
struct EndpointFlagsTests {
    private func settings(_ words: String...) throws -> Settings { try Settings(try Serve.parseQuickly(words)) }

    @Test(
        "has kubeadm's port unless it says another",
        arguments: [
            ("api.example.com", "api.example.com:6443"), ("api.example.com:443", "api.example.com:443"),
            ("192.0.2.1", "192.0.2.1:6443"), ("2001:db8::1", "[2001:db8::1]:6443"),
            ("[2001:db8::1]", "[2001:db8::1]:6443"), ("[2001:db8::1]:443", "[2001:db8::1]:443"),
        ])
    func endpoint(text: String, expected: String) throws {
        let settings = try settings("--control-plane-endpoint=\(text)")
        #expect(settings.endpoint?.authority == expected)
        #expect(settings.servingNames(.standard).contains(try #require(settings.endpoint).host))
    }

    @Test(
        "is refused if no certificate can be for it",
        arguments: ["https://api", "a/b", "a b", "*.example.com", "a:x", "a:0", "a:99999", "[::1", "::1]:1"])
    func refusals(text: String) {
        let error = #expect(throws: SettingError.self) { try settings("--control-plane-endpoint=\(text)") }
        #expect(error?.description == "--control-plane-endpoint takes HOST or HOST:PORT, not \"\(text)\"")
    }

    @Test("can have further names in the certificate")
    func names() throws {
        #expect(
            try settings("--apiserver-cert-extra-sans=a.example.com,192.0.2.9").servingNames(.standard).suffix(2) == [
                "a.example.com", "192.0.2.9",
            ])
        let error = #expect(throws: SettingError.self) { try settings("--apiserver-cert-extra-sans=a,b/c") }
        #expect(error?.description == "--apiserver-cert-extra-sans takes DNS names and IP addresses, not \"b/c\"")
    }
}
