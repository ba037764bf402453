import Registry
import Testing

@Suite("Which webhooks are called")
struct WebhookRuleTests {
    /// The operations and resources that a webhook was asked about while a few objects were written.
    private func asked(
        resources: String, operations: String = #"["*"]"#, scope: String = "*", _ rest: String = ""
    ) async throws -> [String] {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.must(.merge("/api/v1/namespaces/b", #"{"metadata":{"labels":{"env":"test"}}}"#))
        try await world.webhook(
            "validating", "w", resources: resources, operations: operations, scope: scope, rest)
        try await world.must(.post("/api/v1/namespaces", #"{"metadata":{"name":"c"}}"#))
        for namespace in ["a", "b"] {
            try await world.configMap("m", in: namespace, labels: #"{"in":"\#(namespace)"}"#)
        }
        try await world.pod("p")
        try await world.must(.merge("/api/v1/namespaces/a/pods/p/status", #"{"status":{"phase":"Failed"}}"#))
        try await world.must(.delete("/api/v1/namespaces/a/configmaps/m"))
        return webhooks.reviews.map { review in
            let subresource = review["subResource"].map { "/\($0)" } ?? ""
            return "\(review["operation"] ?? "") \(review["resource.resource"] ?? "")\(subresource) "
                + "\(review["namespace"] ?? "-")"
        }
    }

    @Test(
        "goes by operations, resources and scope",
        arguments: [
            (#"["configmaps"]"#, #"["CREATE"]"#, "*", ["CREATE configmaps a", "CREATE configmaps b"]),
            (#"["configmaps"]"#, #"["UPDATE","DELETE"]"#, "*", ["DELETE configmaps a"]),
            (#"["pods"]"#, #"["*"]"#, "*", ["CREATE pods a"]),
            (#"["pods/*"]"#, #"["*"]"#, "*", ["CREATE pods a", "UPDATE pods/status a"]),
            (#"["*/status"]"#, #"["*"]"#, "*", ["UPDATE pods/status a"]),
            (#"["*"]"#, #"["CREATE"]"#, "Cluster", ["CREATE namespaces c"]),
            (
                #"["*"]"#, #"["CREATE"]"#, "Namespaced",
                ["CREATE configmaps a", "CREATE configmaps b", "CREATE pods a"]
            ),
        ])
    func rules(resources: String, operations: String, scope: String, expected: [String]) async throws {
        #expect(try await asked(resources: resources, operations: operations, scope: scope) == expected)
    }

    @Test(
        "goes by the labels of namespace and object",
        arguments: [
            (#""namespaceSelector":{"matchLabels":{"env":"test"}}"#, ["CREATE configmaps b"]),
            (
                #""namespaceSelector":{"matchExpressions":[{"key":"env","operator":"DoesNotExist"}]}"#,
                ["CREATE namespaces c", "CREATE configmaps a", "DELETE configmaps a"]
            ),
            (#""objectSelector":{"matchLabels":{"in":"a"}}"#, ["CREATE configmaps a", "DELETE configmaps a"]),
        ])
    func selectors(selector: String, expected: [String]) async throws {
        #expect(try await asked(resources: #"["configmaps","namespaces"]"#, ",\(selector)") == expected)
    }

    @Test("knows subresources that are sent objects of their own", arguments: ["validating", "mutating"])
    func subresources(kind: String) async throws {
        let webhooks = FakeWebhooks()
        let world = try await webhooks.world()
        try await world.pod("p")
        try await world.pod("q")
        try await world.must(
            .post(
                "/apis/apps/v1/namespaces/a/deployments",
                #"""
                {"metadata":{"name":"d"},"spec":{"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":
                 {"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}
                """#))
        try await world.webhook(kind, "w", resources: #"["*/*"]"#)
        try await world.must(
            .post(
                "/api/v1/namespaces/a/pods/p/binding", #"{"metadata":{"name":"p"},"target":{"kind":"Node","name":"n"}}"#
            ))
        try await world.must(.post("/api/v1/namespaces/a/pods/q/eviction", #"{"metadata":{"name":"q"}}"#))
        try await world.must(.post("/api/v1/namespaces/a/serviceaccounts/default/token", "{}"))
        try await world.must(
            .merge(
                "/apis/apps/v1/namespaces/a/deployments/d/scale", #"{"spec":{"replicas":3}}"#))
        #expect(
            webhooks.reviews.map {
                "\($0["operation"] ?? "") \($0["resource.resource"] ?? "")/\($0["subResource"] ?? "") "
                    + "\($0["object.kind"] ?? "")"
            } == [
                "CREATE pods/binding Binding", "CREATE pods/eviction Eviction",
                "CREATE serviceaccounts/token TokenRequest", "UPDATE deployments/scale Scale",
            ])
        #expect(webhooks.reviews.last?["object.spec.replicas"] == "3")
        #expect(webhooks.reviews.last?["oldObject.spec.replicas"] == "1")
    }

    @Test(
        "includes other versions of a resource, unless matchPolicy is Exact",
        arguments: [("Equivalent", ["v2"]), ("Exact", [])])
    func equivalents(policy: String, versions: [String]) async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            review.allowed(patch: #"[{"op":"replace","path":"/spec/maxReplicas","value":9}]"#)
        }
        let world = try await webhooks.world()
        try await world.must(
            .post(
                "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
                #"""
                {"metadata":{"name":"w"},"webhooks":[{"name":"w.example.com","matchPolicy":"\#(policy)",
                 "clientConfig":{"url":"https://hooks/w"},"sideEffects":"None",
                 "admissionReviewVersions":["v1"],"rules":[{"operations":["CREATE"],
                 "apiGroups":["autoscaling"],"apiVersions":["v2"],"resources":["*"]}]}]}
                """#))
        let made = try await world.must(
            .post(
                "/apis/autoscaling/v1/namespaces/a/horizontalpodautoscalers",
                #"""
                {"metadata":{"name":"h"},"spec":{"maxReplicas":3,"targetCPUUtilizationPercentage":50,
                 "scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"d"}}}
                """#))
        #expect(webhooks.reviews.map { $0["kind.version"] } == versions)
        #expect(
            webhooks.reviews.allSatisfy {
                $0["requestKind.version"] == "v1" && $0["object.apiVersion"] == "autoscaling/v2"
            })
        #expect(made["spec.maxReplicas"] == (versions.isEmpty ? "3" : "9"))
        #expect(made["spec.targetCPUUtilizationPercentage"] == "50")
    }
}
