import CommandSupport
import ControlPlane
import Kubernetes
import Testing
import Wire

@testable import martlet

@Suite("--runtime-config")
struct RuntimeConfigTests {
    @Test(
        "disables what its most specific entries say",
        arguments: [
            ("batch/v1=false", ["CronJob", "Job"]),
            ("batch/v1/jobs, batch/v1=0", ["CronJob"]),
            ("batch/v1=false,api/all=true", ["CronJob", "Job"]),
            ("batch/v1=false,batch/v1=", []),
            ("api/ga=true,api/all=false,api/legacy=false", []),
            ("api/beta=false,api/alpha=false", []),
            ("v1/pods=false,api/v1/secrets=false,/v1/nodes=false", ["Node", "Pod", "Secret"]),
            ("scheduling.k8s.io/v1alpha2/podgroups=true", ["Workload"]),
        ] as [(String, [String])])
    func disabled(text: String, kinds: [String]) throws {
        #expect(try RuntimeConfig(text).disabled.map(\.kind).sorted() == kinds)
    }

    @Test("warns about what Martlet does not serve, which stops a migration")
    func unserved() throws {
        let config = try RuntimeConfig("resource.k8s.io/v1beta2,batch/v1beta1=false,batch/v1/job=false")
        let expected: [String] = ["resource.k8s.io/v1beta2", "batch/v1/job"].map {
            "--runtime-config: \($0) has no effect, as Martlet does not serve it"
        }
        #expect(config.warnings(Features()) == expected)
        #expect(throws: SettingError.self) { try config.checkAllServed() }
    }

    @Test(
        "rejects entries that name no API",
        arguments: [
            "api/all=false", "batch", "/", "batch/v1/Jobs", "batch/v1/jobs/status", "example.com/v1", "api/ga/x",
        ])
    func rejected(text: String) { #expect(throws: SettingError.self) { try RuntimeConfig(text) } }
}
