import ArgumentParser
import Foundation
import TemporaryFiles
import Testing
import Transport
import Wire

@testable import KubeClient

@Suite("kubectl's global flags")
struct KubectlOptionsTests {
    private let directory = TemporaryDirectory()
    private var path: String { "\(directory.path)/config" }

    init() throws {
        let text = """
            current-context: here
            contexts: [{name: here, context: {cluster: a, user: a, namespace: own}}]
            clusters:
            - {name: a, cluster: {server: "https://127.0.0.1:1", certificate-authority-data: Q0E=, tls-server-name: a}}
            - {name: b, cluster: {server: "https://127.0.0.1:2", insecure-skip-tls-verify: true}}
            users:
            - {name: a, user: {tokenFile: pem}}
            - {name: b, user: {client-certificate-data: Q0VSVA==, client-key-data: S0VZ}}
            """
        try text.write(toFile: "\(directory.path)/config", atomically: false, encoding: .utf8)
        try "FILE".write(toFile: "\(directory.path)/pem", atomically: false, encoding: .utf8)
    }

    private func normalized(_ line: String) throws -> String {
        let words: [String] = line.split(separator: " ").map(String.init)
        return try KubectlOptions.normalized(words, for: [["drain"], ["scheduler", "advise"]]).joined(separator: " ")
    }

    private func loaded(_ flags: String...) async throws -> Kubeconfig {
        let words: [String] = try KubectlOptions.normalized(["--kubeconfig", path] + flags, for: [[]])
        return try await KubectlOptions.parse(words).load()
    }

    @Test(
        "stand anywhere, in any spelling",
        arguments: [
            ("-n shop drain a -v=2 --force", "drain --namespace=shop --v=2 a --force"),
            ("drain -nshop -v9 -s x a", "drain --namespace=shop --v=9 --server=x a"),
            ("scheduler --context drain advise", "scheduler advise --context=drain"),
            ("--insecure-skip-tls-verify drain a", "drain --insecure-skip-tls-verify=true a"),
            ("drain --insecure_skip_tls_verify=F", "drain --insecure-skip-tls-verify=false"),
            ("drain --token -abc --user=a --user=", "drain --token=-abc"),
            ("drain --as-group a --as-group=b", "drain --as-group=a --as-group=b"),
            ("drain --cache-dir x --disable-compression --log-flush-frequency=1s a", "drain a"),
            ("drain --profile=none --match-server-version=false --warnings-as-errors=0 --vmodule=", "drain"),
            ("drain -- -n", "drain -- -n"), ("serve -v=2 --profile", "serve -v=2 --profile"),
        ])
    func spellings(given: String, expected: String) throws { #expect(try normalized(given) == expected) }

    @Test(
        "are rejected by name",
        arguments: [
            "--match-server-version", "--warnings-as-errors", "--profile=cpu", "--profile-output=x", "--vmodule=a=1",
            "--token", "--disable-compression=maybe",
        ])
    func rejections(flag: String) throws {
        let error = try #require(throws: ValidationError.self) { try normalized("drain a \(flag)") }
        #expect(error.message.hasPrefix("\(flag.prefix { $0 != "=" }) "))
    }

    @Test("choose other entries of the kubeconfig")
    func entries() async throws {
        let config: Kubeconfig = try await loaded("--cluster=b", "--user=b", "-n", "shop", "--request-timeout=7")
        #expect(config.port == 2 && config.tls?.privateKeyPEM == Array("KEY".utf8))
        #expect(config.namespace == "shop" && config.requestTimeout == .seconds(7))
        await #expect(throws: KubeconfigError.self) { try await loaded("--user=c") }
        await #expect(throws: KubeconfigError.self) { try await loaded("--cluster=c", "--server=https://127.0.0.1") }
    }

    @Test("replace a setting, and those that would take precedence over it")
    func overrides() async throws {
        let pem: String = "\(directory.path)/pem"
        let other: Kubeconfig = try await loaded("--server=https://127.0.0.1:3", "--token=mine")
        #expect(other.port == 3 && other.tls?.serverName == nil && other.tls?.serverCAsPEM == Array("CA".utf8))
        #expect(try await other.credentials.current().authorization == "Bearer mine")
        #expect(try await loaded("--insecure-skip-tls-verify").tls?.verifiesServer == false)
        let files: Kubeconfig = try await loaded(
            "--cluster=b", "--user=b", "--certificate-authority", pem, "--client-certificate", pem, "--client-key", pem)
        let tls = try #require(files.tls)
        #expect(tls.verifiesServer)
        #expect([tls.serverCAsPEM, tls.certificateChainPEM, tls.privateKeyPEM].allSatisfy { $0 == Array("FILE".utf8) })
    }

    @Test("impersonate a user")
    func impersonation() async throws {
        let config: Kubeconfig = try await loaded(
            "--as=me", "--as-uid=1", "--as-group=a", "--as-group=b", "--as-user-extra=k=v=w")
        let sent: [[String]] = ["user", "uid", "group", "extra-k"].map {
            config.impersonation.values("impersonate-\($0)")
        }
        #expect(sent == [["me"], ["1"], ["a", "b"], ["v=w"]])
    }

    @Test("need no kubeconfig if they name the server")
    func withoutFile() throws {
        var overrides = KubeconfigOverrides()
        overrides.cluster["server"] = .string("https://127.0.0.1:4")
        let environment: [String: String] = ["KUBECONFIG": "\(directory.path)/absent"]
        #expect(try Kubeconfig.load(path: nil, context: nil, overrides, environment: environment).port == 4)
    }
}
