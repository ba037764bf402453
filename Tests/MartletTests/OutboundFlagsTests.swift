import ArgumentParser
import CommandSupport
import ControlPlane
import Testing
import Wire

@testable import martlet

@Suite("Flags for outbound connections")
struct OutboundFlagsTests {
    @Test func etcdPasswordsNeedTLS() throws {
        let flags = try EtcdFlags.parse(["--etcd-user-file=missing"])
        let error = #expect(throws: SettingError.self) {
            _ = try flags.configuration("https://a.test:2379,http://b.test:2379", flag: "--etcd-servers")
        }
        #expect(error?.description.contains("clear text") == true)
    }

    @Test func theEgressSelectionMasterMeansControlPlane() throws {
        func read(_ names: String...) throws {
            let selections = names.map { "\n- {name: \($0), connection: {proxyProtocol: Direct}}" }.joined()
            let text = "apiVersion: apiserver.k8s.io/v1beta1\nkind: EgressSelectorConfiguration\negressSelections:"
            _ = try EgressFile.clusterProxy(in: Value(yaml: Array((text + selections).utf8)))
        }
        try read("master", "cluster")
        #expect(throws: ConfigurationError.self) { try read("master", "controlplane") }
    }
}
