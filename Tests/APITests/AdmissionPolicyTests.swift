import API
import Registry
import Testing

@Suite("Admission policies")
struct AdmissionPolicyTests {
    let maps = "/api/v1/namespaces/a/configmaps"
    static let group = "/apis/admissionregistration.k8s.io/v1"

    private func map(_ name: String = "m", _ rest: String = #""data":{"v":"1"}"#) -> Call {
        .post(maps, #"{"metadata":{"name":"\#(name)"},\#(rest)}"#)
    }

    // MARK: Validating

    @Test("refuse what violates them, with the first violation")
    func denial() async throws {
        let world = try await World()
        try await world.policy(
            "validating", "p",
            #"""
            "variables":[{"name":"v","expression":"object.?data.?v.orValue('')"}],
            "matchConditions":[{"name":"c","expression":"object.metadata.name != 'free'"}],
            "validations":[{"expression":"variables.v != '2'","messageExpression":"'not ' + variables.v"},
            {"expression":"variables.v != '3'","reason":"Forbidden"}]
            """#)
        try await world.must(map())
        let refused = try await world.ask(map("n", #""data":{"v":"2"}"#))
        #expect(refused.status == 422 && refused["reason"] == "Invalid")
        let text = "ValidatingAdmissionPolicy 'p' with binding 'p' denied request: "
        #expect(refused["message"] == #"configmaps "n" is forbidden: \#(text)not 2"#)
        #expect(refused["details.causes.0.message"] == text + "not 2")
        let forbidden = try await world.ask(map("n", #""data":{"v":"3"}"#))
        #expect(forbidden.status == 403)
        #expect(forbidden["message"]?.hasSuffix("failed expression: variables.v != '3'") == true)
        try await world.must(map("free", #""data":{"v":"2"}"#))
        try await world.must(
            .post("/api/v1/namespaces/b/secrets", #"{"metadata":{"name":"s"},"stringData":{"v":"2"}}"#))
        try await world.must(.delete("\(Self.group)/validatingadmissionpolicybindings/p"))
        try await world.must(map("n", #""data":{"v":"2"}"#))
    }

    @Test("warn if their binding says so")
    func warnings() async throws {
        let world = try await World()
        try await world.policy(
            "validating", "p", #""validations":[{"expression":"false","message":"no"}]"#,
            binding: #""validationActions":["Warn","Audit"]"#)
        let made = try await world.must(map())
        #expect(
            made.warnings == [
                #"299 - "Validation failed for ValidatingAdmissionPolicy 'p' with binding 'p': no""#
            ])
    }

    @Test(
        "that are misconfigured follow their failurePolicy, whatever their binding's actions",
        arguments: ["Deny", "Warn", "Audit"],
        [
            #""paramKind":{"apiVersion":"v1","kind":"Secret"}"#,
            #""paramKind":{"apiVersion":"example.com/v1","kind":"Absent"}"#,
            #""auditAnnotations":[{"key":"a","valueExpression":"string(object.absent)"}]"#,
        ])
    func misconfigured(action: String, mistake: String) async throws {
        for (policy, status) in [("Fail", 422), ("Ignore", 201)] {
            let world = try await World()
            try await world.policy(
                "validating", "p", #""failurePolicy":"\#(policy)","validations":[{"expression":"true"}],\#(mistake)"#,
                binding:
                    #""paramRef":{"name":"absent","parameterNotFoundAction":"Deny"},"validationActions":["\#(action)"]"#
            )
            #expect(try await world.ask(map()).status == status)
        }
    }

    @Test("fail a request or not, as their failurePolicy says")
    func failures() async throws {
        for (policy, status) in [("Fail", 422), ("Ignore", 201)] {
            let world = try await World()
            try await world.policy(
                "validating", "p",
                #""failurePolicy":"\#(policy)","validations":[{"expression":"object.data.none == '1'"}]"#)
            let answer = try await world.ask(map())
            #expect(answer.status == status)
            guard status == 422 else { continue }
            #expect(
                answer["message"]?.hasSuffix(
                    "denied request: expression 'object.data.none == '1'' resulted in error: no such key: none")
                    == true)
        }
    }

    @Test("know the request, its namespace and the rights of its user")
    func context() async throws {
        let world = try await World()
        try await world.must(.merge("/api/v1/namespaces/a", #"{"metadata":{"labels":{"team":"x"}}}"#))
        try await world.grant("devs", rule: #"{"apiGroups":[""],"resources":["configmaps"],"verbs":["*"]}"#)
        try await world.policy(
            "validating", "p",
            #"""
            "validations":[{"expression":"namespaceObject.metadata.labels['team'] == 'x'"},
            {"expression":"authorizer.requestResource.check('create').allowed()"},
            {"expression":"request.userInfo.username == 'admin' || !authorizer.group('').resource('secrets').check('get').allowed()"},
            {"expression":"request.operation != 'DELETE' || oldObject.metadata.name != 'kept' && object == null"}]
            """#, operations: #"["CREATE","DELETE"]"#)
        for call in [map(), map("kept"), map("alices").by("alice"), .delete("\(maps)/m")] { try await world.must(call) }
        #expect(try await world.ask(.delete("\(maps)/kept")).status == 422)
    }

    @Test("have parameters, by name or by labels, of any kind")
    func parameters() async throws {
        let world = try await World()
        try await world.policy(
            "validating", "p",
            #"""
            "paramKind":{"apiVersion":"v1","kind":"Secret"},"validations":
            [{"expression":"object.data.v in params.metadata.annotations['allowed'].split(',')"}]
            """#,
            binding: #""paramRef":{"name":"limits","parameterNotFoundAction":"Deny"},"validationActions":["Deny"]"#)
        let missing = try await world.ask(map())
        #expect(
            missing["message"]?.hasSuffix(
                "failed to configure binding: no params found for policy binding with `Deny` parameterNotFoundAction")
                == true)
        let secret = { (name: String, allowed: String) in
            Call.post(
                "/api/v1/namespaces/a/secrets",
                #"{"metadata":{"name":"\#(name)","labels":{"l":"1"},"annotations":{"allowed":"\#(allowed)"}}}"#)
        }
        try await world.must(secret("limits", "1,2"))
        try await world.must(map())
        #expect(try await world.ask(map("n", #""data":{"v":"3"}"#)).status == 422)
        // All selected parameters count.
        try await world.must(secret("more", "2,3"))
        try await world.must(
            .merge(
                "\(Self.group)/validatingadmissionpolicybindings/p",
                #"""
                {"spec":{"paramRef":{"name":null,"selector":{"matchLabels":{"l":"1"}},"parameterNotFoundAction":"Allow"}}}
                """#))
        #expect(try await world.ask(map("n")).status == 422)
        try await world.must(map("n", #""data":{"v":"2"}"#))
        for name in ["limits", "more"] { try await world.must(.delete("/api/v1/namespaces/a/secrets/\(name)")) }
        try await world.must(map("o"))
    }

    @Test("match by rules, names and exclusions, and never themselves")
    func matching() async throws {
        let world = try await World()
        let rule = #""apiGroups":["*"],"apiVersions":["*"],"operations":["*"],"resources":["*"]"#
        try await world.must(
            .post(
                "\(Self.group)/validatingadmissionpolicies",
                #"""
                {"metadata":{"name":"p"},"spec":{"matchConstraints":{"resourceRules":[{\#(rule)}],
                "excludeResourceRules":[{\#(rule),"resourceNames":["free"]}]},"validations":[{"expression":"false"}]}}
                """#))
        try await world.must(
            .post(
                "\(Self.group)/validatingadmissionpolicybindings",
                #"{"metadata":{"name":"p"},"spec":{"policyName":"p","validationActions":["Deny"]}}"#))
        #expect(try await world.ask(map()).status == 422)
        try await world.must(map("free"))
        try await world.must(.delete("\(Self.group)/validatingadmissionpolicies/p"))
        try await world.must(map())
    }

    @Test("are refused if they cannot be compiled")
    func compilation() async throws {
        let world = try await World()
        for (kind, rest, field) in [
            ("validating", #""validations":[{"expression":"objec.x"}]"#, "spec.validations[0].expression"),
            (
                "mutating", #""mutations":[{"patchType":"JSONPatch","jsonPatch":{"expression":"objec.x"}}]"#,
                "spec.mutations[0].jsonPatch.expression"
            ),
        ] {
            let refused = try await world.ask(world.policyCall(kind, "p", rest))
            #expect(refused.status == 422)
            #expect(refused["details.causes.0.field"] == field)
            #expect(
                refused["details.causes.0.message"]?.hasPrefix(
                    #"Invalid value: "objec.x": compilation failed: ERROR: <input>:1:1: undeclared reference to 'objec'"#
                )
                    == true)
        }
    }

    // MARK: Mutating

    @Test("change objects by applied configurations and JSON patches")
    func mutation() async throws {
        let world = try await World()
        try await world.policy(
            "mutating", "p",
            #"""
            "mutations":[
            {"patchType":"ApplyConfiguration","applyConfiguration":{"expression":
             "Object{metadata: Object.metadata{labels: {\"by\": request.userInfo.username}}}"}},
            {"patchType":"JSONPatch","jsonPatch":{"expression":
             "[JSONPatch{op: \"add\", path: \"/data/\" + jsonpatch.escapeKey(\"a.b\"), value: object.metadata.labels.by}]"}},
            {"patchType":"JSONPatch","jsonPatch":{"expression":
             "[JSONPatch{op: \"test\", path: \"/data/v\", value: \"2\"}, JSONPatch{op: \"remove\", path: \"/data\"}]"}}]
            """#)
        let made = try await world.must(map())
        #expect(made["metadata.labels.by"] == "admin" && made["data.v"] == "1")
        #expect(made.text.contains(#""a.b":"admin""#))
    }

    @Test("merge lists by their keys, and replace none as a whole")
    func lists() async throws {
        let world = try await World()
        let pods = #","resources":["pods"]"#
        try await world.policy(
            "mutating", "p",
            #"""
            "mutations":[{"patchType":"ApplyConfiguration","applyConfiguration":{"expression":
             "Object{spec: Object.spec{containers: [Object.spec.containers{name: \"side\", image: \"s\"}]}}"}}]
            """#, resources: pods)
        let pod = try await world.pod("p")
        #expect(pod.each("name", in: "spec.containers").sorted() == ["c", "side"])
        try await world.policy(
            "mutating", "q",
            #"""
            "mutations":[{"patchType":"ApplyConfiguration","applyConfiguration":{"expression":
             "Object{spec: Object.spec{tolerations: [Object.spec.tolerations{key: \"a\"}]}}"}}]
            """#, resources: pods)
        let refused = try await world.ask(
            .post(
                "/api/v1/namespaces/a/pods",
                #"{"metadata":{"name":"q"},"spec":{"containers":[{"name":"c","image":"i"}]}}"#))
        #expect(refused.status == 403 && refused["reason"] == "Invalid")
        #expect(
            refused["message"] == "policy 'q' with binding 'q' denied request: error applying patch: "
                + "invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: .spec.tolerations")
    }

    @Test("run again if a later one changes the object and they ask for it")
    func reinvocation() async throws {
        let world = try await World()
        let count = #"""
            "mutations":[{"patchType":"JSONPatch","jsonPatch":{"expression":
             "[JSONPatch{op: \"add\", path: \"/data/seen\", value: string(size(object.data))}]"}}]
            """#
        try await world.policy("mutating", "a", #""reinvocationPolicy":"IfNeeded",\#(count)"#)
        try await world.policy(
            "mutating", "b",
            #"""
            "mutations":[{"patchType":"JSONPatch","jsonPatch":{"expression":
             "[JSONPatch{op: \"add\", path: \"/data/late\", value: \"1\"}]"}}]
            """#)
        #expect(try await world.must(map())["data.seen"] == "3")
    }
}

extension World {
    /// The request that creates a policy for config maps.
    fileprivate func policyCall(
        _ kind: String, _ name: String, _ rest: String, operations: String = #"["CREATE"]"#,
        resources: String = #","resources":["configmaps"]"#
    ) -> Call {
        let again = kind == "mutating" && !rest.contains("reinvocationPolicy") ? #""reinvocationPolicy":"Never","# : ""
        return .post(
            "\(AdmissionPolicyTests.group)/\(kind)admissionpolicies",
            #"""
            {"metadata":{"name":"\#(name)"},"spec":{\#(again)\#(rest),"matchConstraints":{"resourceRules":[
             {"operations":\#(operations),"apiGroups":[""],"apiVersions":["v1"]\#(resources)}]}}}
            """#)
    }

    /// Creates a policy for config maps, with a binding of the same name.
    func policy(
        _ kind: String, _ name: String, _ rest: String, operations: String = #"["CREATE"]"#,
        resources: String = #","resources":["configmaps"]"#, binding: String = #""validationActions":["Deny"]"#
    ) async throws {
        try await must(policyCall(kind, name, rest, operations: operations, resources: resources))
        let actions = kind == "mutating" ? "" : ",\(binding)"
        try await must(
            .post(
                "\(AdmissionPolicyTests.group)/\(kind)admissionpolicybindings",
                #"{"metadata":{"name":"\#(name)"},"spec":{"policyName":"\#(name)"\#(actions)}}"#))
    }
}
