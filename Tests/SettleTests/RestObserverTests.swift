import APIClient
import APIErrors
import FakeAPI
import Kubernetes
import Testing
import Wire

@testable import Settle

@Suite("What martlet settle watches")
struct RestObserverTests {
    /// Serves ConfigMaps, Secrets and Events. Its group `broken` has no discovery document.
    private func cluster() async throws -> FakeAPI {
        let api = FakeAPI(time: SystemTime())
        let resources: [String] = ["configmaps", "secrets", "events"].map {
            #"{"name": "\#($0)", "namespaced": true, "verbs": ["list", "watch"]}"#
        }
        api.serve(#"{"resources": [\#(resources.joined(separator: ","))]}"#, at: "/api/v1")
        api.serve(#"{"groups": [{"versions": [{"groupVersion": "broken/v1"}]}]}"#, at: "/apis")
        for kind in ["ConfigMap", "Secret", "Event"] {
            let yaml: String = "{apiVersion: v1, kind: \(kind), metadata: {name: a, namespace: shop}}"
            let object: Message = try ObjectCodec.decode(Array(yaml.utf8), .yaml).object
            _ = try await api.create(object, at: ResourceAddress(object.type, namespace: "shop"), WriteOptions())
        }
        return api
    }

    private func settle(_ api: FakeAPI, namespace: String? = nil) async throws(APIError) -> RestReport {
        let rules: [IgnoreRule] = ["unreadable"].compactMap(IgnoreRule.init)
        return try await RestObserver(client: api, namespace: namespace, quiet: .milliseconds(1), ignoring: rules)
            .wait(timeout: .seconds(600))
    }

    @Test func reportsNoRestWithoutAGroup() async throws {
        let observer = RestObserver(client: try await cluster(), namespace: nil, quiet: .milliseconds(1))
        await #expect(throws: APIError.self) { _ = try await observer.wait(timeout: .seconds(2)) }
    }

    @Test func leavesOutEventsAndNamesTheIgnoredGroup() async throws {
        let report: RestReport = try await settle(try await cluster())
        #expect(report.isAtRest && report.objectCount == 2)
        #expect(report.unwatched == ["broken/v1: \(APIError.unknownPath.message)"])
    }

    /// The server responds with 500 to a document that is not JSON.
    @Test(arguments: ["/apis/broken/v1", "/martlet/writes"])
    func reportsNoRestWhileTheServerFails(path: String) async throws {
        let api: FakeAPI = try await cluster()
        for query in ["", "?pauseFailures=true"] { api.serve("{", at: path + query) }
        let rules: [IgnoreRule] = ["unreadable"].compactMap(IgnoreRule.init)
        let observer = RestObserver(client: api, namespace: nil, quiet: .milliseconds(1), ignoring: rules)
        await #expect(throws: APIError.self) { _ = try await observer.wait(timeout: .seconds(2)) }
    }

    @Test func rejectsAMisspelledNamespace() async throws {
        let api: FakeAPI = try await cluster()
        let error: APIError? = await #expect(throws: APIError.self) { try await settle(api, namespace: "shpo") }
        #expect(error?.isNotFound == true)
    }
}
