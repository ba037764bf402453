import Kubernetes
import Store
import StoreCore
import Testing
import Wire

@Suite("A request that says keep, or dry run,")
struct HarmlessRequestTests {
    private static let pod = "/api/v1/namespaces/a/pods/p"
    private static let controller = "/api/v1/namespaces/a/replicationcontrollers/c"
    private static let spec = #"{"containers":[{"name":"c","image":"c"}]}"#
    private static let labels = #"{"metadata":{"labels":{"new":"label"}}}"#

    /// One request for each way to the store. Each one writes unless it is a dry run.
    private static let writes: [Call] = [
        .post("/api/v1/namespaces/a/pods", #"{"metadata":{"name":"q"},"spec":\#(spec)}"#),
        .put("/api/v1/namespaces/a/configmaps/m", #"{"metadata":{"name":"m"},"data":{"v":"2"}}"#),
        .put("/apis/coordination.k8s.io/v1/namespaces/a/leases/new", #"{"metadata":{"name":"new"}}"#),
        .merge(pod, labels), .merge(pod + "/status", #"{"status":{"message":"new"}}"#),
        .merge(controller + "/scale", #"{"spec":{"replicas":7}}"#),
        .merge(
            "/api/v1/namespaces/a/configmaps/new?fieldManager=x",
            #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"new"}}"#
        )
        .with("content-type", "application/apply-patch+yaml"),
        .post(pod + "/binding", #"{"metadata":{"name":"p"},"target":{"name":"n1"}}"#),
        .post(pod + "/eviction", #"{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"p"}}"#),
        .post("/api/v1/namespaces/a/services", #"{"metadata":{"name":"s"},"spec":{"ports":[{"port":1}]}}"#),
        .delete(pod), .delete("/api/v1/namespaces/a/pods"), .delete("/api/v1/namespaces/b"),
    ]

    @Test("writes nothing, however dryRun is spelled", arguments: writes)
    func dryRun(call: Call) async throws {
        let world = try await World()
        try await world.configMap("m")
        try await world.must(.post("/api/v1/namespaces/a/pods", #"{"metadata":{"name":"p"},"spec":\#(Self.spec)}"#))
        try await world.must(
            .post(
                "/api/v1/namespaces/a/replicationcontrollers",
                #"{"metadata":{"name":"c"},"spec":{"template":{"metadata":{"labels":{"a":"b"}},"spec":\#(Self.spec)}}}"#
            ))
        let before = world.store.revision
        let accepted = ["dryRun=All", "dry%52un=%41ll", "dryRun=All&dryRun=All"]
        for query in accepted + ["dryRun", "dryRun=", "dryRun=all", "dryRun=true", "dryRun=&dryRun=All"] {
            var dry = call
            dry.target += (call.target.contains("?") ? "&" : "?") + query
            let status = try await world.ask(dry).status
            #expect(accepted.contains(query) ? status < 300 : status == 422, "\(query)")
            #expect(world.store.revision == before, "\(query)")
        }
        try await world.must(call)
        #expect(world.store.revision > before)
    }

    @Test(
        "keeps the dependents for every value that Go reads as true",
        arguments: ["=true", "=True", "=1", "=yes", "=", ""])
    func orphans(value: String) async throws {
        let world = try await World()
        try await world.configMap("m")
        let answer = try await world.must(.delete("/api/v1/namespaces/a/configmaps/m?orphanDependents" + value))
        #expect(answer["metadata.finalizers.0"] == "orphan")
    }
}
