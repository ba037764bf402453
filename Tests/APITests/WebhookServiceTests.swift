import API
import Kubernetes
import Registry
import Testing
import Wire

@Suite("Webhooks behind services")
struct WebhookServiceTests {
    let maps = "/api/v1/namespaces/a/configmaps"
    let map = #"{"metadata":{"name":"m"}}"#
    let client = #"{"service":{"namespace":"b","name":"hook","path":"/w","port":443}}"#
    let failure =
        #"Internal error occurred: failed calling webhook "w.example.com": failed to call "#
        + #"webhook: Post "https://hook.b.svc:443/w?timeout=10s": "#

    /// A world whose server simulates the node `simulated`. The node `annotated` only says that it is simulated.
    private func simulating(
        _ webhooks: FakeWebhooks, _ change: (inout AdmissionSettings) -> Void = { _ in }
    ) async throws -> World {
        let world = try await webhooks.world { settings in
            settings.simulatesPods = { $0.metadata.name == "simulated" }
            settings.disabledPlugins.insert("ServiceAccount")
            change(&settings)
        }
        for name in ["simulated", "annotated"] {
            try await world.must(
                .post(
                    "/api/v1/nodes",
                    #"{"metadata":{"name":"\#(name)","annotations":{"simulated.martlet.dev/node":"true"}}}"#))
        }
        try await service(in: world)
        return world
    }

    /// Creates the pod that all endpoints name, with the address 10.1.0.1.
    private func pod(on node: String, isReady: Bool = true, in world: World) async throws {
        let pods = "/api/v1/namespaces/b/pods"
        try await world.must(
            .post(
                pods,
                #"""
                {"metadata":{"name":"hook","labels":{"app":"hook"}},
                 "spec":{"nodeName":"\#(node)","containers":[{"name":"c","image":"i"}]}}
                """#))
        let ready: String = isReady ? "True" : "False"
        try await world.must(
            .merge(
                pods + "/hook/status",
                #"{"status":{"podIP":"10.1.0.1","conditions":[{"type":"Ready","status":"\#(ready)"}]}}"#))
    }

    private func service(_ spec: String = "", in world: World) async throws {
        try await world.must(
            .post(
                "/api/v1/namespaces/b/services",
                #"""
                {"metadata":{"name":"hook"},"spec":{"selector":{"app":"hook"},
                 "ports":[{"name":"https","port":443,"targetPort":9443}]\#(spec)}}
                """#))
    }

    /// Endpoints as `address@node`; `!` before one that is not ready.
    private func slice(_ endpoints: String..., in world: World) async throws {
        let endpoints = endpoints.map { text in
            let parts = text.drop { $0 == "!" }.split(separator: "@")
            return #"""
                {"addresses":["\#(parts[0])"],"nodeName":"\#(parts[1])",
                 "targetRef":{"kind":"Pod","namespace":"b","name":"hook"},
                 "conditions":{"ready":\#(!text.hasPrefix("!"))}}
                """#
        }
        try await world.must(
            .post(
                "/apis/discovery.k8s.io/v1/namespaces/b/endpointslices",
                #"""
                {"metadata":{"name":"hook-1","labels":{"kubernetes.io/service-name":"hook"}},
                 "addressType":"IPv4","endpoints":[\#(endpoints.joined(separator: ","))],
                 "ports":[{"name":"https","port":9443}]}
                """#))
    }

    @Test("are called at a ready endpoint, under the name of the service")
    func endpoint() async throws {
        let webhooks = FakeWebhooks()
        let world = try await simulating(webhooks)
        try await slice("!10.1.0.1@real", "10.1.0.2@real", "10.1.0.3@simulated", in: world)
        try await world.webhook("validating", "w", client: client)
        try await world.must(.post(maps, map))
        let endpoint = try #require(webhooks.reviews.first).endpoint
        #expect(
            endpoint.server
                == WebhookEndpoint.Server(
                    host: "10.1.0.2", port: 9443, name: "hook.b.svc", authoritiesPEM: []))
        #expect(endpoint.authority == "hook.b.svc:443")
        #expect(endpoint.target == "/w?timeout=10s")
    }

    @Test("fail without service, port or endpoint")
    func missing() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.webhook("validating", "w", client: client)
        #expect(
            try await world.ask(.post(maps, map))["message"]
                == failure + #"service "hook" not found"#)
        try await service(in: world)
        #expect(
            try await world.ask(.post(maps, map))["message"]
                == failure + #"no endpoints available for service "hook""#)
        try await world.must(
            .merge(
                "/api/v1/namespaces/b/services/hook", #"{"spec":{"ports":[{"name":"x","port":80}]}}"#))
        #expect(
            try await world.ask(.post(maps, map))["message"]
                == failure + #"no service port 443 found for service "hook""#)
    }

    @Test("outside the cluster are called at the external name of their service")
    func externalName() async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.must(
            .post(
                "/api/v1/namespaces/b/services",
                #"{"metadata":{"name":"hook"},"spec":{"type":"ExternalName","externalName":"laptop.example"}}"#))
        try await world.webhook("validating", "w", client: client)
        try await world.must(.post(maps, map))
        let endpoint = try #require(webhooks.reviews.first).endpoint
        #expect(
            endpoint.server
                == WebhookEndpoint.Server(
                    host: "laptop.example", port: 443, name: "hook.b.svc", authoritiesPEM: []))
        #expect(endpoint.authority == "hook.b.svc:443")
    }

    @Test("are left out if the server simulates their ready pods, and each response says so")
    func simulated() async throws {
        let webhooks = FakeWebhooks()
        let world = try await simulating(webhooks)
        try await pod(on: "simulated", in: world)
        try await slice("10.1.0.1@simulated", in: world)
        try await world.webhook("mutating", "w", client: client)
        for name in ["first", "second"] {
            #expect(
                try await world.configMap(name).warnings == [
                    #"299 - "the admission webhook \"w.example.com\" is not called: the pods of service \"b/hook\" "#
                        + #"are on simulated nodes, which run no containers""#
                ])
        }
        #expect(webhooks.reviews.isEmpty)
    }

    @Test(
        "fail without a ready pod, whatever an EndpointSlice says",
        arguments: [
            ("simulated", false, "!10.1.0.1@simulated"), ("simulated", false, "10.1.0.1@simulated"),
            ("simulated", true, "10.1.0.9@simulated"), ("annotated", true, "10.1.0.1@simulated"),
            ("annotated", false, "!10.1.0.1@annotated"), ("", false, "10.1.0.1@simulated"),
        ] as [(String, Bool, String)])
    func unready(node: String, isReady: Bool, endpoint: String) async throws {
        let world = try await simulating(FakeWebhooks())
        try await world.webhook("validating", "w", client: client)
        let message: String = failure + #"no endpoints available for service "hook""#
        #expect(try await world.ask(.post(maps, map))["message"] == message)
        if !node.isEmpty { try await pod(on: node, isReady: isReady, in: world) }
        try await slice(endpoint, in: world)
        #expect(try await world.ask(.post(maps, map))["message"] == message)
    }

    @Test(
        "are called on a node that the server does not simulate, or if the settings say so",
        arguments: [("annotated", true, true), ("simulated", false, true), ("simulated", true, false)])
    func called(node: String, simulates: Bool, skips: Bool) async throws {
        let webhooks = FakeWebhooks()
        let world = try await simulating(webhooks) { settings in
            if !simulates { settings.simulatesPods = nil }
            settings.skipsSimulatedWebhooks = skips
        }
        try await pod(on: node, in: world)
        try await slice("10.1.0.1@\(node)", in: world)
        try await world.webhook("mutating", "w", client: client)
        #expect(try await world.must(.post(maps, map)).warnings.isEmpty)
        #expect(webhooks.reviews.count == 1)
    }
}
