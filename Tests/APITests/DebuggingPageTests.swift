@testable import Registry
@testable import API
import Testing

@Suite("Pages about the process")
struct DebuggingPageTests {
    private let object = "application/json;v=v1beta1;g=config.k8s.io;as="

    @Test("are text for people", arguments: ["", "*/*", "application/json, */*", "text/plain"])
    func text(accept: String) async throws {
        let world = try await World(flags: ["v": "2", "data-dir": "/d"])
        let flags = try await world.must(.get("/flagz").with("accept", accept))
        #expect(flags.contentType == "text/plain; charset=utf-8")
        #expect(flags.text.hasPrefix("\nkube-apiserver flagz\nWarning: This endpoint is not meant to be machine "))
        #expect(flags.text.hasSuffix(" purposes only.\ndata-dir=/d\nv=2\n"))
        let status = try await world.must(.get("/statusz").with("accept", accept))
        #expect(status.text.contains("\nStarted: Thu Jan  1 00:00:00 UTC 1970\nUp: 472222 hr 13 min 20 sec\n"))
        #expect(status.text.contains("\nEmulation version: 1.36\nPaths: /flagz /healthz "))
    }

    @Test("are objects for clients that name their kind and version")
    func objects() async throws {
        let world = try await World(flags: ["v": "2"])
        let flags = try await world.must(.get("/flagz").with("accept", object + "Flagz"))
        #expect(
            flags.text == #"{"kind":"Flagz","apiVersion":"config.k8s.io/v1beta1","#
                + #""metadata":{"name":"kube-apiserver"},"flags":{"v":"2"}}"# + "\n")
        let old = (object + "Statusz").replacing("beta", with: "alpha").replacing("json", with: "yaml")
        let status = try await world.must(.get("/statusz").with("accept", old))
        #expect(status.contentType == "application/yaml")
        #expect(status.text.contains("\nstartTime: \"1970-01-01T00:00:00Z\"\nuptimeSeconds: 1700000000\n"))
        #expect(
            status.warnings == [
                #"299 - "This version of the statusz endpoint is deprecated. Please use a newer version.""#
            ])
    }

    @Test(
        "refuse other formats",
        arguments: ["application/json", "application/json;v=v1;g=config.k8s.io;as=Statusz", "text/html"])
    func others(accept: String) async throws {
        let world = try await World()
        let refused = try await world.ask(.get("/statusz").with("accept", accept))
        #expect(refused.status == 406)
        #expect(
            refused["message"] == "only the following media types are accepted: "
                + "application/json, application/yaml, text/plain")
    }
}
