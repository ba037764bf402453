import API
import Registry
import Testing
import Validation
import Wire

@Suite("Settings of admission plugins")
struct AdmissionSettingsTests {
    private let pods = "/api/v1/namespaces/a/pods"

    private func configured(_ plugin: String, _ configuration: String) throws -> AdmissionSettings {
        var settings = AdmissionSettings()
        let file = """
            {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": [
             {"name": "\(plugin)", "configuration": \(configuration)}]}
            """
        try settings.configure(Value(json: Array(file.utf8))) { (path, _) throws(AdmissionSettings.Problem) in
            throw AdmissionSettings.Problem(flag: "", problem: path)
        }
        return settings
    }

    private func pod(_ name: String, _ spec: String = "") -> Call {
        .post(pods, #"{"metadata":{"name":"\#(name)"},"spec":{\#(spec)"containers":[{"name":"c","image":"i"}]}}"#)
    }

    @Test("tell how long pods stay on a node that is not ready")
    func tolerations() async throws {
        var settings = AdmissionSettings()
        settings.defaultTolerations = DefaultTolerations(notReadySeconds: 20, unreachableSeconds: 0)
        let world = try await World(admission: settings)
        let own =
            #"{"key":"node.kubernetes.io/unreachable","operator":"Exists","effect":"NoExecute","tolerationSeconds":7}"#
        let both = try await world.must(pod("p"))
        #expect(both.each("key", in: "spec.tolerations").count == 2)
        #expect(both.each("tolerationSeconds", in: "spec.tolerations") == ["20", "0"])
        let one = try await world.must(pod("q", #""tolerations":[\#(own)],"#))
        #expect(one.each("tolerationSeconds", in: "spec.tolerations") == ["7", "20"])
    }

    @Test("let only pods with a quota have a priority class")
    func limitedScopes() async throws {
        let scope = #"{"scopeName":"PriorityClass","operator":"In","values":["important"]}"#
        let settings = try configured(
            "ResourceQuota",
            #"""
            {"apiVersion":"apiserver.config.k8s.io/v1","kind":"ResourceQuotaConfiguration",
             "limitedResources":[{"resource":"pods","matchScopes":[\#(scope)]},
             {"resource":"pods","matchContains":["requests.memory"]}]}
            """#)
        let world = try await World(admission: settings)
        try await world.must(
            .post(
                "/apis/scheduling.k8s.io/v1/priorityclasses", #"{"metadata":{"name":"important"},"value":1000}"#))
        let critical = #""priorityClassName":"important","#
        try await world.must(pod("usual"))
        let refused = try await world.ask(pod("p", critical))
        #expect(refused.status == 500)
        #expect(
            refused["message"]
                == "insufficient quota to match these scopes: [{PriorityClass In [important]}]")
        let large =
            #"{"metadata":{"name":"l"},"spec":{"containers":[{"name":"c","image":"i","resources":"#
            + #"{"requests":{"memory":"1Mi"}}}]}}"#
        #expect(
            try await world.ask(.post(pods, large))["message"]
                == #"pods "l" is forbidden: insufficient quota to consume: requests.memory"#)
        let quotas = "/api/v1/namespaces/a/resourcequotas"
        try await world.must(
            .post(
                quotas,
                #"""
                {"metadata":{"name":"q"},"spec":{"hard":{"pods":"1"},"scopeSelector":{"matchExpressions":[\#(scope)]}}}
                """#))
        try await world.must(
            .merge("\(quotas)/q/status", #"{"status":{"hard":{"pods":"1"},"used":{"pods":"0"}}}"#))
        try await world.must(pod("p", critical))
        #expect(try await world.ask(pod("r", critical)).status == 403)
    }

    @Test("are refused where they say nothing that is known")
    func refusals() {
        let texts = [
            (
                "ValidatingAdmissionPolicy",
                #"""
                {"apiVersion":"apiserver.config.k8s.io/v1","kind":"ValidatingAdmissionPolicyConfiguration",
                 "staticManifestsDir":"/a"}
                """#,
                #"plugin "ValidatingAdmissionPolicy": staticManifestsDir: is not supported: create its objects through the API"#
            ),
            (
                "ResourceQuota", #"{"kind":"Configuration"}"#,
                #"plugin "ResourceQuota": takes a ResourceQuotaConfiguration of apiserver.config.k8s.io/v1"#
            ),
            (
                "ResourceQuota",
                #"""
                {"apiVersion":"apiserver.config.k8s.io/v1","kind":"ResourceQuotaConfiguration","limitedResources":[{}]}
                """#, #"plugin "ResourceQuota": limitedResources[0].resource: Required value"#
            ),
        ]
        for (plugin, configuration, problem) in texts {
            let error = #expect(throws: AdmissionSettings.Problem.self) { try configured(plugin, configuration) }
            #expect(error?.problem == problem)
        }
    }

    @Test("count checks of Pod Security, and exemptions from it")
    func podSecurityMetrics() async throws {
        let settings = try configured(
            "PodSecurity",
            #"""
            {"apiVersion":"pod-security.admission.config.k8s.io/v1","kind":"PodSecurityConfiguration",
             "exemptions":{"namespaces":["b"]}}
            """#)
        let world = try await World(admission: settings)
        let labels = #""pod-security.kubernetes.io/enforce":"baseline","pod-security.kubernetes.io/enforce-version":"#
        try await world.must(.merge("/api/v1/namespaces/a", #"{"metadata":{"labels":{\#(labels)"v1.99"}}}"#))
        #expect(try await world.ask(pod("p", #""hostNetwork":true,"#)).status == 403)
        try await world.must(
            .post(
                "/api/v1/namespaces/b/pods",
                #"{"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}}"#))
        let text = try await world.must(.get("/metrics")).text
        let subject = #"request_operation="create",resource="pod",subresource="""#
        #expect(
            text.contains(
                #"pod_security_evaluations_total{decision="deny",policy_level="baseline",policy_version="future","#
                    + "mode=\"enforce\",\(subject)} 1\n"))
        #expect(text.contains("pod_security_exemptions_total{\(subject)} 1\n"))
    }
}
