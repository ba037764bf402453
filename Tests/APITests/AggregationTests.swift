import API
import Kubernetes
import Registry
import Testing
import Waiting
import Wire

@Suite("An aggregated API")
struct AggregationTests {
    private let services = "/apis/apiregistration.k8s.io/v1/apiservices"
    private static let discovery = """
        {"items":[{"metadata":{"name":"ponds.example.com"},"versions":[{"version":"v1","resources":[
         {"resource":"frogs","responseKind":{"group":"","version":"","kind":"Frog"},"scope":"Namespaced",
          "singularResource":"frog","verbs":["get","list"]}]}]}]}
        """

    /// A world with a service `ponds` in the namespace `b`, and an APIService for it.
    private func world(_ servers: FakeServers, isAvailable: Bool = true) async throws -> World {
        let world = try await World(forwarder: servers)
        try await world.must(
            .post(
                "/api/v1/namespaces/b/services",
                #"{"metadata":{"name":"ponds"},"spec":{"ports":[{"name":"https","port":443}]}}"#))
        try await world.must(
            .post(
                "/apis/discovery.k8s.io/v1/namespaces/b/endpointslices",
                #"""
                {"metadata":{"name":"ponds","labels":{"kubernetes.io/service-name":"ponds"}},"addressType":"IPv4",
                 "ports":[{"name":"https","port":8443}],"endpoints":[{"addresses":["10.1.0.1"]}]}
                """#))
        try await world.must(
            .post(
                services,
                #"""
                {"metadata":{"name":"v1.ponds.example.com"},"spec":{"group":"ponds.example.com","version":"v1",
                 "service":{"namespace":"b","name":"ponds"},"insecureSkipTLSVerify":true,
                 "groupPriorityMinimum":100,"versionPriority":10}}
                """#))
        if isAvailable { try await setAvailable("True", in: world) }
        return world
    }

    private func setAvailable(_ status: String, in world: World) async throws {
        try await world.must(
            .merge(
                "\(services)/v1.ponds.example.com/status",
                #"{"status":{"conditions":[{"type":"Available","status":"\#(status)","reason":"Test"}]}}"#))
    }

    @Test("is served by its service, which learns the user")
    func forwards() async throws {
        let servers = FakeServers { _ in .json(#"{"kind":"Frog"}"#) }
        let world = try await world(servers)
        let path = "/apis/ponds.example.com/v1/namespaces/a/frogs/x?pretty=0"
        let answer = try await world.must(Call.get(path).with("x-remote-user", "liar").with("host", "api.example"))
        #expect(answer["kind"] == "Frog")
        let asked = try #require(servers.requests.first)
        #expect(asked.line == "GET https://10.1.0.1:8443\(path)")
        #expect(asked.server.tls?.name == "ponds.b.svc")
        #expect(asked.server.tls?.identity == .frontProxy)
        #expect(asked.values("x-remote-user") == ["admin"])
        #expect(asked.values("x-remote-group").contains("system:masters"))
        #expect(asked.values("authorization") == [])
        #expect(asked.values("host") == ["10.1.0.1:8443"])
    }

    @Test("can't send clients to other servers")
    func redirects() async throws {
        let servers = FakeServers { request in
            var response = APIResponse.text("x", status: request.target.hasSuffix("/a") ? 307 : 304)
            if response.status == 307 { response.headers = [("location", "https://elsewhere/")] }
            return response
        }
        let world = try await world(servers)
        let answer = try await world.ask(.get("/apis/ponds.example.com/v1/a"))
        #expect(answer.status == 502)
        #expect(answer.text == "the backend attempted to redirect this request, which is not permitted")
        #expect(try await world.ask(.get("/apis/ponds.example.com/v1/b")).status == 304)
    }

    @Test("has metrics that tell whether it is available")
    func outages() async throws {
        let world = try await world(FakeServers { _ in .json("{}") })
        func lines() async throws -> [Substring] {
            try await world.must(.get("/metrics")).text.split(separator: "\n").filter { $0.hasPrefix("aggregator_") }
        }
        let name = #"name="v1.ponds.example.com""#
        #expect(try await lines() == ["aggregator_unavailable_apiservice{\(name)} 0"])
        for status in ["False", "False", "True", "False"] { try await setAvailable(status, in: world) }
        #expect(
            try await lines() == [
                "aggregator_unavailable_apiservice{\(name)} 1",
                #"aggregator_unavailable_apiservice_total{\#(name),reason="Test"} 2"#,
            ])
    }

    @Test("is served only to those who may")
    func authorization() async throws {
        let servers = FakeServers { _ in .json("{}") }
        let world = try await world(servers)
        let answer = try await world.ask(Call.get("/apis/ponds.example.com/v1/frogs").by("alice"))
        #expect(answer.status == 403)
        #expect(servers.requests.isEmpty)
    }

    @Test("gives 503 while its service is not available, and 404 when it is gone")
    func unavailable() async throws {
        let world = try await world(FakeServers { _ in .json("{}") }, isAvailable: false)
        let frogs = Call.get("/apis/ponds.example.com/v1/frogs")
        let answer = try await world.ask(frogs)
        #expect(answer.status == 503)
        #expect(answer.text == "service unavailable\n")
        try await setAvailable("True", in: world)
        #expect(try await world.ask(frogs).status == 200)
        try await world.must(.delete("\(services)/v1.ponds.example.com"))
        #expect(try await world.ask(frogs).status == 404)
    }

    @Test("is found in discovery")
    func discovery() async throws {
        let servers = FakeServers { request in
            switch request.target {
            case "/apis": .text(Self.discovery, type: "application/json;as=APIGroupDiscoveryList")
            case "/openapi/v3":
                .json(#"{"paths":{"apis/ponds.example.com/v1":{"serverRelativeURL":"/openapi/v3/apis/ponds?hash=1"}}}"#)
            default: .text("", status: 404)
            }
        }
        let world = try await world(servers)
        let reading = Task { await world.server.followRemoteAPIs() }
        defer { reading.cancel() }
        let accept = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"
        var all = try await world.must(Call.get("/apis").with("accept", accept))
        let patience = Patience()
        while !all.text.contains("frogs") {
            try await patience.pause()
            all = try await world.must(Call.get("/apis").with("accept", accept))
        }
        let names = all.each("metadata.name")
        #expect(names.last == "ponds.example.com")
        #expect(all["items.\(names.count - 1).versions.0.freshness"] == "Current")
        let group = try await world.must(.get("/apis/ponds.example.com"))
        #expect(group["preferredVersion.groupVersion"] == "ponds.example.com/v1")
        #expect(try await world.must(.get("/openapi/v3")).text.contains("/openapi/v3/apis/ponds?hash=1"))
    }

    @Test("replaces the built-in metrics")
    func metrics() async throws {
        let servers = FakeServers { _ in .json(#"{"kind":"PodMetricsList","items":[]}"#) }
        let world = try await world(servers)
        let pods = Call.get("/apis/metrics.k8s.io/v1beta1/pods")
        try await world.must(pods)
        #expect(servers.requests.isEmpty)
        try await world.must(
            .post(
                services,
                #"""
                {"metadata":{"name":"v1beta1.metrics.k8s.io"},"spec":{"group":"metrics.k8s.io","version":"v1beta1",
                 "service":{"namespace":"b","name":"ponds"},"insecureSkipTLSVerify":true,
                 "groupPriorityMinimum":100,"versionPriority":10}}
                """#))
        #expect(try await world.ask(pods).status == 503)
        try await world.must(
            .merge(
                "\(services)/v1beta1.metrics.k8s.io/status",
                #"{"status":{"conditions":[{"type":"Available","status":"True"}]}}"#))
        try await world.must(pods)
        #expect(servers.requests.count == 1)
    }

    @Test("is checked, with Kubernetes' reasons")
    func availability() async throws {
        let servers = FakeServers { (request) throws(ForwardingFailure) in
            guard request.target == "/apis/ponds.example.com/v1" else { throw ForwardingFailure("EOF") }
            return .json("{}")
        }
        let world = try await world(servers, isAvailable: false)
        var service = ApiregistrationV1.APIService {
            ($0.spec.group, $0.spec.version) = ("ponds.example.com", "v1")
            $0.spec.service = ApiregistrationV1.ServiceReference { ($0.namespace, $0.name) = ("b", "ponds") }
        }
        func finding() async -> String {
            let condition = await world.server.availability(of: service)
            return "\(condition.status) \(condition.reason) \(condition.message)"
        }
        #expect(await finding() == "True Passed all checks passed")
        service.spec.version = "v2"
        #expect(
            await finding()
                == "False FailedDiscoveryCheck failing or missing response from "
                + "https://10.1.0.1:8443/apis/ponds.example.com/v2: "
                + "Get \"https://10.1.0.1:8443/apis/ponds.example.com/v2\": EOF")
        service.spec.service?.port = 444
        #expect(await finding() == "False ServicePortError service/ponds in \"b\" is not listening on port 444")
        service.spec.service?.name = "lakes"
        #expect(await finding() == "False ServiceNotFound service/lakes in \"b\" is not present")
        service.spec.service = nil
        #expect(await finding() == "True Local Local APIServices are always available")
    }
}
