import Testing

@Suite("Admission")
struct AdmissionTests {
    let pods = "/api/v1/namespaces/new/pods"
    let pod = #"{"metadata":{"name":"p"},"spec":{"containers":[{"name":"c","image":"i"}]}}"#

    @Test("a pod waits for the account that its new namespace is about to get")
    func youngAccount() async throws {
        let world = try await World(namespaces: ["other"])
        try await world.must(.post("/api/v1/namespaces", #"{"metadata":{"name":"new"}}"#))
        world.time.whilePausing { count in
            guard count == 3 else { return }
            try await world.must(
                .post(
                    "/api/v1/namespaces/new/serviceaccounts", #"{"metadata":{"name":"default"}}"#))
        }
        #expect(try await world.must(.post(pods, pod))["spec.serviceAccountName"] == "default")
        #expect(world.time.pauses.count == 3)
        #expect(
            world.time.pauses.allSatisfy {
                (Duration.milliseconds(100) ..< .milliseconds(200)).contains($0)
            })
    }

    @Test("a pod whose account never comes is refused after ten look-ups")
    func noAccount() async throws {
        let world = try await World(namespaces: [])
        try await world.must(.post("/api/v1/namespaces", #"{"metadata":{"name":"new"}}"#))
        let refused = try await world.ask(.post(pods, pod))
        #expect(refused.status == 403)
        #expect(
            refused["message"] == #"pods "p" is forbidden: error looking up service account "#
                + #"new/default: serviceaccount "default" not found"#)
        #expect(world.time.pauses.count == 9)
        let named = pod.replacing(#""spec":{"#, with: #""spec":{"serviceAccountName":"robot","#)
        #expect(try await world.ask(.post(pods, named)).status == 403)
        #expect(world.time.pauses.count == 9, "only the account `default` comes by itself")
    }

    @Test("a pod is checked by what the namespace and the account say now")
    func changedNamespace() async throws {
        let world = try await World()
        let pods = "/api/v1/namespaces/a/pods"
        let onHost = pod.replacing(#""spec":{"#, with: #""spec":{"hostNetwork":true,"#)
        try await world.must(.post(pods, onHost))
        let enforcing = #"{"metadata":{"labels":{"pod-security.kubernetes.io/enforce":"baseline"}}}"#
        try await world.must(.merge("/api/v1/namespaces/a", enforcing))
        #expect(try await world.ask(.post(pods, onHost.replacing("\"p\"", with: "\"q\""))).status == 403)

        let account = "/api/v1/namespaces/a/serviceaccounts/default"
        try await world.must(.merge(account, #"{"imagePullSecrets":[{"name":"registry"}]}"#))
        let made = try await world.must(.post(pods, pod.replacing("\"p\"", with: "\"r\"")))
        #expect(made["spec.imagePullSecrets.0.name"] == "registry")
    }

    @Test("nothing is created in a namespace that is being deleted, nor asked of its objects")
    func endingNamespace() async throws {
        let world = try await World()
        try await world.pod("p")
        try await world.must(.delete("/api/v1/namespaces/a"))
        for (path, object) in [
            ("configmaps", #"configmaps "m""#), ("pods/p/eviction", #"pods "p""#),
            ("serviceaccounts/default/token", #"serviceaccounts "default""#),
        ] {
            let body = path == "configmaps" ? #"{"metadata":{"name":"m"}}"# : "{}"
            let refused = try await world.ask(.post("/api/v1/namespaces/a/\(path)", body))
            #expect(refused.status == 403 && refused["details.causes.0.reason"] == "NamespaceTerminating")
            #expect(
                refused["message"]
                    == "\(object) is forbidden: unable to create new content in namespace a because it is being terminated"
            )
        }
    }

    @Test("a pod gets what its runtime class adds, and no toleration that another one includes")
    func runtimeClass() async throws {
        let world = try await World()
        try await world.must(
            .post(
                "/apis/node.k8s.io/v1/runtimeclasses",
                #"""
                {"metadata":{"name":"vm"},"handler":"vm","overhead":{"podFixed":{"cpu":"100u"}},"scheduling":
                 {"nodeSelector":{"vm":"yes"},"tolerations":[{"key":"vm","operator":"Exists"},
                 {"key":"own","operator":"Equal","value":"a","effect":"NoSchedule"}]}}
                """#))
        let tolerations = #"[{"key":"vm","operator":"Equal","value":"a"},{"key":"own","operator":"Exists"}]"#
        func pod(_ spec: String) -> Call {
            .post(
                "/api/v1/namespaces/a/pods",
                #"{"metadata":{"name":"p"},"spec":{\#(spec),"containers":[{"name":"c","image":"i"}]}}"#)
        }
        for (spec, why) in [
            (#""overhead":{"cpu":"1"}"#, "Pod Overhead set without corresponding RuntimeClass defined Overhead"),
            (#""overhead":{}"#, "Pod Overhead set without corresponding RuntimeClass defined Overhead"),
            (#""overhe\u0061d":{}"#, "Pod Overhead set without corresponding RuntimeClass defined Overhead"),
            (
                #""runtimeClassName":"vm","overhead":{"cpu":"2"}"#,
                "Pod's Overhead doesn't match RuntimeClass's defined Overhead"
            ),
            (#""runtimeClassName":"none""#, #"RuntimeClass "none" not found"#),
        ] {
            #expect(try await world.ask(pod(spec))["message"] == #"pods "p" is forbidden: pod rejected: \#(why)"#)
        }
        let made = try await world.must(pod(#""runtimeClassName":"vm","tolerations":\#(tolerations)"#))
        #expect(made["spec.overhead.cpu"] == "1m" && made["spec.nodeSelector.vm"] == "yes")
        let keys = made.each("key", in: "spec.tolerations").filter { !$0.hasPrefix("node.kubernetes.io/") }
        #expect(keys == ["own", "vm"])
    }

    @Test("what storage needs is protected from its creation on")
    func protection() async throws {
        let made = try await World().must(
            .post(
                "/apis/storage.k8s.io/v1/volumeattributesclasses",
                #"{"metadata":{"name":"fast"},"driverName":"d.example.com","parameters":{"iops":"9"}}"#))
        #expect(made["metadata.finalizers.0"] == "kubernetes.io/vac-protection")
    }

    @Test("what is created waits for its namespace")
    func youngNamespace() async throws {
        let world = try await World(namespaces: [])
        world.time.whilePausing { _ in
            try await world.must(.post("/api/v1/namespaces", #"{"metadata":{"name":"new"}}"#))
        }
        try await world.must(
            .post("/api/v1/namespaces/new/configmaps", #"{"metadata":{"name":"m"}}"#))
        #expect(world.time.pauses == [.milliseconds(50)])
    }

    @Test(
        "an update of an object that is gone does not make it anew",
        arguments: [
            ("/api/v1/namespaces/a/services", #","spec":{"ports":[{"port":80}]}"#),
            ("/apis/coordination.k8s.io/v1/namespaces/a/leases", ""),
            ("/apis/rbac.authorization.k8s.io/v1/clusterroles", ""),
        ])
    func updateOfWhatIsGone(path: String, rest: String) async throws {
        let world = try await World()
        let made = try await world.must(.post(path, #"{"metadata":{"name":"x"}\#(rest)}"#))
        try await world.must(.delete("\(path)/x"))
        let refused = try await world.ask(.put("\(path)/x", made.text))
        #expect(refused.status == 409)
        let uid = try #require(made["metadata.uid"])
        #expect(
            refused["message"]?.contains(
                "Precondition failed: UID in precondition: \(uid), UID in object meta: ") == true)
        #expect(try await world.ask(.get("\(path)/x")).status == 404)
        let anew = try await world.must(.put("\(path)/x", #"{"metadata":{"name":"x"}\#(rest)}"#))
        #expect(anew.status == 201)
    }

    @Test("an owner that is named twice is stored once, and the client is warned")
    func ownersTwice() async throws {
        let world = try await World()
        let owner = { (uid: String) in
            #"{"apiVersion":"v1","kind":"Pod","name":"p","uid":"\#(uid)"}"#
        }
        let owners = [owner("u1"), owner("u2"), owner("u1"), owner("u1")].joined(separator: ",")
        let path = "/api/v1/namespaces/a/configmaps"
        let body = #"{"metadata":{"name":"m","ownerReferences":[\#(owners)]}}"#
        let warning = { (moment: String) in
            #"299 - ".metadata.ownerReferences contains duplicate entries\#(moment); API server "#
                + "dedups owner references in 1.20+, and may reject such requests as early as "
                + #"1.24; please fix your requests; duplicate UID(s) observed: u1, u1""#
        }
        let made = try await world.must(.post(path, body))
        #expect(made.warnings == [warning("")])
        #expect(made["metadata.ownerReferences.1.uid"] == "u2")
        #expect(made.count("metadata.ownerReferences") == 2)
        #expect(try await world.must(.put("\(path)/m", body)).warnings == [warning("")])
        let patched = try await world.must(.merge("\(path)/m", body))
        #expect(patched.warnings == [warning(" after mutating admission happens")])
        #expect(patched.count("metadata.ownerReferences") == 2)
    }
}

@Suite("Pods and their service accounts")
struct ServiceAccountTests {
    private let pods = "/api/v1/namespaces/a/pods"
    private let container = #"{"name":"c","image":"i"}"#

    private func refusal(of world: World, _ call: Call) async throws -> String? {
        let answer = try await world.ask(call)
        if answer.status < 300 { return nil }
        #expect(answer.status == 403)
        return answer["message"]?.replacing(#"pods "p" is forbidden: "#, with: "")
    }

    @Test(
        "a mirror pod refers to no account and no secret",
        arguments: [
            ("", nil),
            (#""serviceAccountName":"default","#, "a mirror pod may not reference service accounts"),
            (#""imagePullSecrets":[{"name":"s"}],"#, "a mirror pod may not reference secrets"),
            (
                #""volumes":[{"name":"v","projected":{"sources":[{"serviceAccountToken":{"path":"t"}}]}}],"#,
                "a mirror pod may not use ServiceAccountToken volume projections"
            ),
        ] as [(String, String?)])
    func mirrors(spec: String, refusal: String?) async throws {
        let metadata = #"{"name":"p","annotations":{"kubernetes.io/config.mirror":"x"}}"#
        let body = #"{"metadata":\#(metadata),"spec":{\#(spec)"nodeName":"n1","containers":[\#(container)]}}"#
        #expect(try await self.refusal(of: try await World(), .post(pods, body)) == refusal)
    }

    private static let notAllowed = "is not allowed because service account default does not reference that"

    @Test("an account can restrict its pods to its own secrets")
    func mountableSecrets() async throws {
        let world = try await World()
        try await world.must(
            .merge(
                "/api/v1/namespaces/a/serviceaccounts/default",
                #"""
                {"metadata":{"annotations":{"kubernetes.io/enforce-mountable-secrets":"true"}},
                 "secrets":[{"name":"own"}],"imagePullSecrets":[{"name":"pull"}]}
                """#))
        func pod(_ name: String, _ spec: String) -> Call {
            .post(pods, #"{"metadata":{"name":"\#(name)"},"spec":{\#(spec)}}"#)
        }
        let variable = #"{"name":"A","valueFrom":{"secretKeyRef":{"name":"other","key":"k"}}}"#
        for (spec, expected) in [
            (
                #""volumes":[{"name":"v","secret":{"secretName":"other"}}],"containers":[\#(container)]"#,
                #"volume with secret.secretName="other" \#(Self.notAllowed) secret"#
            ),
            (
                #""containers":[{"name":"c","image":"i","env":[\#(variable)]}]"#,
                #"container c with envVar A referencing secret.secretName="other" \#(Self.notAllowed) secret"#
            ),
            (
                #""initContainers":[{"name":"i","image":"i","envFrom":[{"secretRef":{"name":"other"}}]}],"#
                    + #""containers":[\#(container)]"#,
                #"init container i with envFrom referencing secret.secretName="other" \#(Self.notAllowed) secret"#
            ),
            (
                #""imagePullSecrets":[{"name":"other"}],"containers":[\#(container)]"#,
                #"imagePullSecrets[0].name="other" \#(Self.notAllowed) imagePullSecret"#
            ),
        ] {
            #expect(try await refusal(of: world, pod("p", spec)) == expected)
        }
        try await world.must(
            pod("p", #""volumes":[{"name":"v","secret":{"secretName":"own"}}],"containers":[\#(container)]"#))
        let debugger = #"{"name":"d","image":"i","env":[\#(variable)]}"#
        let added = Call.merge("\(pods)/p/ephemeralcontainers", #"{"spec":{"ephemeralContainers":[\#(debugger)]}}"#)
        #expect(
            try await refusal(of: world, added)
                == #"ephemeral container d with envVar A referencing secret.secretName="other" \#(Self.notAllowed) secret"#
        )
    }
}

@Suite("Requests for certificates")
struct CertificateRequestTests {
    let requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests"

    private func request(_ content: String, _ signer: String) -> Call {
        .post(
            requests,
            #"""
            {"metadata":{"name":"r"},"spec":{"signerName":"\#(signer)","usages":["client auth"],
             "request":"\#(content)"}}
            """#)
    }

    @Test(
        "nobody becomes an administrator or a member by one",
        arguments: Requests.subjects)
    func subjects(content: String, signer: String, refusal: String?) async throws {
        let world = try await World()
        let answer = try await world.ask(request(content, signer))
        #expect(answer.status == (refusal == nil ? 201 : 403))
        let start = #"certificatesigningrequests.certificates.k8s.io "r" is forbidden: "#
        #expect(answer["message"] == refusal.map { start + $0 })
    }

    @Test("a node asks for certificates of its own")
    func nodes() async throws {
        let world = try await World()
        let signer = "kubernetes.io/kube-apiserver-client-kubelet"
        try await world.grant(
            "system:nodes", rule: #"{"apiGroups":["*"],"resources":["*"],"verbs":["create"]}"#)
        #expect(try await world.ask(request(Requests.secondNode, signer).by("n1")).status == 403)
        #expect(try await world.ask(request(Requests.secondNode, signer).by("n2")).status == 201)
    }

    @Test(
        "who approves and who issues needs the right for the signer",
        arguments: [
            ("approval", "approve", #"{"conditions":[{"type":"Approved","status":"True"}]}"#),
            ("status", "sign", #"{"conditions":[{"type":"Failed","status":"True"}]}"#),
        ])
    func signers(subresource: String, verb: String, status: String) async throws {
        let world = try await World()
        try await world.must(request(Requests.developer, Requests.clients))
        try await world.grant(
            "devs",
            rule: #"""
                {"apiGroups":["certificates.k8s.io"],"verbs":["patch"],
                 "resources":["certificatesigningrequests/approval","certificatesigningrequests/status"]}
                """#)
        let call = Call.merge("\(requests)/r/\(subresource)", #"{"status":\#(status)}"#).by("alice")
        let refused = try await world.ask(call)
        #expect(refused.status == 403)
        #expect(
            refused["message"]
                == #"certificatesigningrequests.certificates.k8s.io "r" is forbidden: user not "#
                + #"permitted to \#(verb) requests with signerName "\#(Requests.clients)""#)
        try await world.grant(
            "devs",
            rule: #"""
                {"apiGroups":["certificates.k8s.io"],"resources":["signers"],"verbs":["\#(verb)"],
                 "resourceNames":["kubernetes.io/*"]}
                """#)
        #expect(try await world.ask(call).status == 200)
    }
}

/// Requests for certificates: PEM in base64.
private enum Requests {
    static let clients = "kubernetes.io/kube-apiserver-client"
    static let subjects: [(String, String, String?)] = [
        (masters, clients, "use of \(clients) signer with system:masters group is not allowed"),
        (member, clients, onlyForMembers), (member, "example.com/signer", onlyForMembers),
        (masters, "example.com/signer", nil), (developer, clients, nil),
    ]
    static let onlyForMembers =
        "the organization martlet:members is for members of the cluster: ask for another one"

    /// O=system:masters, CN=eve
    static let masters = """
        LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIaE1JR0pBZ0VBTUNjeEZ6QVZCZ05WQkFvTURu\
        TjVjM1JsYlRwdFlYTjBaWEp6TVF3d0NnWURWUVFEREFObApkbVV3V1RBVEJnY3Foa2pPUFFJQkJnZ3Foa2pPUFFN\
        QkJ3TkNBQVMydnZlampkSzRVM1NWMzN1U25hek05Z1JTCjhLRFRVUU9jZnlvRVRTSExKYlpqbzBRNmpqd3NXc1Fi\
        dWtQUkZlSmR3NHVTVm9WR21NcndqSnBBVUQwRW9BQXcKQ2dZSUtvWkl6ajBFQXdJRFJ3QXdSQUlnTHRmSVRCUE9q\
        enVleFNyOXVrZWxEdmM1R2NCeVYzYW1DZFdydy8zdAo3dGNDSUVneVhvc1JvbFJucDBaRy83bWR0bzI2aW9KSXdz\
        S21oWHJWTkk5RXI4UFQKLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==
        """
    /// O=martlet:members, CN=n9
    static let member = """
        LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIaU1JR0pBZ0VBTUNjeEdEQVdCZ05WQkFvTUQy\
        MWhjblJzWlhRNmJXVnRZbVZ5Y3pFTE1Ba0dBMVVFQXd3Qwpiamt3V1RBVEJnY3Foa2pPUFFJQkJnZ3Foa2pPUFFN\
        QkJ3TkNBQVMydnZlampkSzRVM1NWMzN1U25hek05Z1JTCjhLRFRVUU9jZnlvRVRTSExKYlpqbzBRNmpqd3NXc1Fi\
        dWtQUkZlSmR3NHVTVm9WR21NcndqSnBBVUQwRW9BQXcKQ2dZSUtvWkl6ajBFQXdJRFNBQXdSUUloQUlSZ3hZNDRO\
        ZHJPNGNCQS95UHFsYXo4a2FWeUpKWFNUNEcxQ21xOApiS3NDQWlCUERlUGs3NnA2dlF5YXNBVG00VUtoMGZRUVpQ\
        ZE5jYjBUd25XL0VyRjlCQT09Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=
        """
    /// O=system:nodes, CN=system:node:n2
    static let secondNode = """
        LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIck1JR1NBZ0VBTURBeEZUQVRCZ05WQkFvTURI\
        TjVjM1JsYlRwdWIyUmxjekVYTUJVR0ExVUVBd3dPYzNsegpkR1Z0T201dlpHVTZiakl3V1RBVEJnY3Foa2pPUFFJ\
        QkJnZ3Foa2pPUFFNQkJ3TkNBQVMydnZlampkSzRVM1NWCjMzdVNuYXpNOWdSUzhLRFRVUU9jZnlvRVRTSExKYlpq\
        bzBRNmpqd3NXc1FidWtQUkZlSmR3NHVTVm9WR21NcncKakpwQVVEMEVvQUF3Q2dZSUtvWkl6ajBFQXdJRFNBQXdS\
        UUlnV3RMVHJEUm9MMS9DaUxlYlppZnNYWU9LMFExeAorcFZPUDFZdEFqVjYrMTRDSVFEQjZERDRRU2R6cjBqcGt1\
        dGFXN3h3RjNaMDZCTHhrYUMxNTYvcExCWHlvZz09Ci0tLS0tRU5EIENFUlRJRklDQVRFIFJFUVVFU1QtLS0tLQo=
        """
    /// O=devs, O=ops, CN=dev
    static let developer = """
        LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlIbk1JR05BZ0VBTUNzeERUQUxCZ05WQkFvTUJH\
        Umxkbk14RERBS0JnTlZCQW9NQTI5d2N6RU1NQW9HQTFVRQpBd3dEWkdWMk1Ga3dFd1lIS29aSXpqMENBUVlJS29a\
        SXpqMERBUWNEUWdBRXRyNzNvNDNTdUZOMGxkOTdrcDJzCnpQWUVVdkNnMDFFRG5IOHFCRTBoeXlXMlk2TkVPbzQ4\
        TEZyRUc3cEQwUlhpWGNPTGtsYUZScGpLOEl5YVFGQTkKQktBQU1Bb0dDQ3FHU000OUJBTUNBMGtBTUVZQ0lRQ2F2\
        aDZGb2ozcHZGY3p2Qk55QVVkQzcwVEtxR3VIQnJERApuQ2hzUkY3Z2N3SWhBSXJSSGZoU3N1OUw1L2QwWjQxakRR\
        NjZCTWFlSDBhanZXM3F0bU02Q2xMTQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0K
        """
}
