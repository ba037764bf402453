import ArgumentParser
import CommandSupport
import Controllers
import ControlPlane
import KubeClient
@testable import martlet
import Kubernetes
import Testing
import Wire

@Suite("The settings of martlet setup")
struct SetupTests {
    private func settings(_ values: [String: String] = [:], _ records: SetupRecords = SetupRecords()) -> SetupSettings {
        SetupSettings(path: "config.yaml", values: values, records: records)
    }

    private func plan(_ settings: SetupSettings, networks: String...) -> String {
        settings.plan(networks: networks.compactMap { IPv4Range($0) }).joined(separator: "\n")
    }

    private static let running = SetupRecords(
        pods: "10.244.0.0/16", services: "10.96.0.0/16", hasLoadBalancers: true, hasData: true, hasNode: true,
        isJoined: true)

    @Test func avoidsTheMachinesNetworks() {
        #expect(plan(settings()) == "pods 10.244.0.0/16\nservices 10.96.0.0/16")
        #expect(plan(settings(), networks: "10.0.0.0/8") == "pods 172.29.0.0/16\nservices 172.30.0.0/16")
        #expect(plan(settings(["cluster-cidr": "10.96.0.0/12"])) == "pods 10.96.0.0/12\nservices 10.112.0.0/16")
        #expect(plan(settings(), networks: "10.0.0.0/8", "172.16.0.0/12", "198.18.0.0/15").contains("routes into all"))
        #expect(
            plan(settings(["cluster-cidr": "10.1.0.0/16"]), networks: "10.1.2.3/32").contains("change cluster-cidr"))
    }

    @Test func keepsTheRangesOfACluster() {
        #expect(
            plan(settings([:], Self.running), networks: "10.244.0.5/32") == "pods 10.244.0.0/16\nservices 10.96.0.0/16")
        #expect(plan(settings([:], SetupRecords(hasData: true))) == "pods 10.244.0.0/16")
        let moved = settings([:], SetupRecords(services: "10.0.0.0/16,fd00::/112", hasData: true))
        #expect(plan(moved, networks: "10.0.3.0/24").contains("--remove --delete-data"))
        let changed = [
            "cluster-cidr": "10.50.0.0/16", "service-cluster-ip-range": "10.51.0.0/16", "listen": "192.0.2.1:1",
        ]
        #expect(settings(changed, Self.running).conflicts.count == 3)
    }

    @Test(arguments: ["10.0.0.1/16", "10.0.0.0/31", "fd00::/64", "10.0.0.0/16,fd00::/64", "pods"])
    func needsOneIPv4Range(_ text: String) {
        #expect(plan(settings(["cluster-cidr": text])).contains("needs one IPv4 CIDR"))
    }

    @Test func letsTheClusterGrow() throws {
        let values = [
            "peer-listen": "192.0.2.1:6480", "control-plane-endpoint": "api.example.com",
            "apiserver-cert-extra-sans": "a.example",
        ]
        let grown = settings(values, Self.running)
        #expect(!plan(grown).contains("problem"))
        let serve = try Serve.parse(grown.flags)
        #expect(try serve.endpoint.names() == ["martlet.internal", "a.example"])
        #expect(try serve.endpoint.endpoint() == nil)
        #expect(try Serve.parse(settings([:], Self.running).flags).endpoint.endpoint()?.host == "martlet.internal")
    }

    @Test(arguments: ["node-load-balancers", "load-balancer-cidr", "cloud-provider", "simulated-nodes"])
    func leavesTheChoiceOfLoadBalancers(_ name: String) {
        #expect(settings(["simulated-nodes": "0"], Self.running).flags.contains("--node-load-balancers"))
        #expect(!settings([name: "1"], Self.running).flags.contains("--node-load-balancers"))
    }

    @Test func advertisesTheAddressOfItsNode() {
        let records = SetupRecords(nodeAddress: "192.0.2.1")
        #expect(settings([:], records).flags.contains("192.0.2.1"))
        #expect(!settings(["advertise-address": "192.0.2.2"], records).flags.contains("--advertise-address"))
    }

    private static let token = "--token=abcdef.0123456789abcdef"
    private static let hash = "--discovery-token-ca-cert-hash=sha256:" + String(repeating: "A", count: 64)

    @Test func passesNoTokenOnTheCommandLine() throws {
        let words = try SetupCommand.parse(["--join=192.0.2.1", Self.token, Self.hash]).scriptArguments()
        #expect(words == ["--join=192.0.2.1:6443", "--hash=sha256:" + String(repeating: "a", count: 64)])
    }

    @Test(arguments: [
        ["--join=a:1"], ["--join=a:1", token], ["--join=a:1", hash], ["--join=a b", token, hash], [token], [hash],
        ["--join=a:1", "--token=x\"", hash], ["--join=a:1", token, hash + "0"],
        ["--join=a:1", token, hash, "--remove"],
        ["--import=/missing"], ["--import=/etc/passwd", "--remove"], ["--delete-data"], ["--node-ip=eth1"],
        ["--node-ip=127.0.0.1"], ["--node-ip=2001:db8::1"], ["--node-ip=192.0.2.1", "--remove"],
    ])
    func rejects(_ words: [String]) {
        #expect(throws: SettingError.self) { try SetupCommand.parse(words).scriptArguments() }
    }
}
