import Testing

@Suite("Limit ranges")
struct LimitRangeTests {
    let pods = "/api/v1/namespaces/a/pods"
    let ranges = "/api/v1/namespaces/a/limitranges"
    let annotation = "kubernetes.io/limit-ranger"

    private func range(_ item: String, name: String = "r") -> Call {
        .post(ranges, #"{"metadata":{"name":"\#(name)"},"spec":{"limits":[\#(item)]}}"#)
    }

    private func pod(_ spec: String, name: String = "p") -> Call {
        .post(pods, #"{"metadata":{"name":"\#(name)"},"spec":{\#(spec)}}"#)
    }

    private static func container(_ name: String, _ resources: String) -> String {
        #"{"name":"\#(name)","image":"i","resources":{\#(resources)}}"#
    }

    @Test("give new containers what these do not state, and only in their namespace")
    func defaults() async throws {
        let world = try await World()
        try await world.must(
            range(
                #"""
                {"type":"Container","default":{"cpu":"500m","memory":"1Gi"},"defaultRequest":{"cpu":"200m"}}
                """#))
        let own = Self.container("own", #""requests":{"cpu":"100m"},"limits":{"memory":"2Gi"}"#)
        let made = try await world.must(
            pod(
                #"""
                "containers":[\#(Self.container("bare", "")),\#(own)],
                "initContainers":[\#(Self.container("first", ""))]
                """#))
        for container in ["containers.0", "initContainers.0"] {
            #expect(made["spec.\(container).resources.requests.cpu"] == "200m")
            #expect(made["spec.\(container).resources.requests.memory"] == "1Gi")
            #expect(made["spec.\(container).resources.limits.cpu"] == "500m")
        }
        #expect(made["spec.containers.1.resources.requests.cpu"] == "100m")
        #expect(made["spec.containers.1.resources.requests.memory"] == "2Gi")
        #expect(made["spec.containers.1.resources.limits.cpu"] == "500m")
        #expect(
            made.annotation(annotation) == "LimitRanger plugin set: "
                + "cpu, memory request for container bare; cpu, memory limit for container bare; "
                + "cpu limit for container own; "
                + "cpu, memory request for init container first; cpu, memory limit for init container first")

        let complete = Self.container("c", #""limits":{"cpu":"1","memory":"1Gi"}"#)
        let untouched = try await world.must(pod(#""containers":[\#(complete)]"#, name: "complete"))
        #expect(untouched.annotation(annotation) == nil)
        let elsewhere = try await world.must(
            .post(
                "/api/v1/namespaces/b/pods",
                #"""
                {"metadata":{"name":"p"},"spec":{"containers":[\#(Self.container("c", ""))]}}
                """#))
        #expect(elsewhere["spec.containers.0.resources.limits.cpu"] == nil)
        try await world.must(.delete("\(ranges)/r"))
        let later = try await world.must(pod(#""containers":[\#(Self.container("c", ""))]"#, name: "later"))
        #expect(later["spec.containers.0.resources.limits.cpu"] == nil)
    }

    /// A part of a limit range, a pod's containers, init containers and own resources, and the refusal.
    static let examples: [(String, [String], [String], String, String?)] = [
        (#""type":"Container","min":{"cpu":"50m"}"#, [#""requests":{"cpu":"50m"}"#], [], "", nil),
        (
            #""type":"Container","min":{"cpu":"50m"}"#, [#""requests":{"cpu":"40m"}"#], [], "",
            "minimum cpu usage per Container is 50m, but request is 40m"
        ),
        (#""type":"Container","max":{"cpu":"1"}"#, [#""limits":{"cpu":"1"}"#], [], "", nil),
        (
            #""type":"Container","max":{"cpu":"1"}"#, [""], [#""limits":{"cpu":"1001m"}"#], "",
            "maximum cpu usage per Container is 1, but limit is 1001m"
        ),
        (
            #""type":"Container","max":{"memory":"1Gi","cpu":"1"}"#,
            [#""limits":{"memory":"2Gi","cpu":"2"}"#, #""limits":{"memory":"2Gi","cpu":"1"}"#], [], "",
            "[maximum cpu usage per Container is 1, but limit is 2, "
                + "maximum memory usage per Container is 1Gi, but limit is 2Gi]"
        ),
        (
            #""type":"Container","maxLimitRequestRatio":{"cpu":"1500m"}"#,
            [#""requests":{"cpu":"500m"},"limits":{"cpu":"750m"}"#], [], "", nil
        ),
        (
            #""type":"Container","maxLimitRequestRatio":{"cpu":"1500m"}"#,
            [#""requests":{"cpu":"300m"},"limits":{"cpu":"500m"}"#], [], "",
            "cpu max limit to request ratio per Container is 1500m, but provided ratio is 1.666667"
        ),
        (
            #""type":"Container","maxLimitRequestRatio":{"cpu":"2"}"#, [#""requests":{"cpu":"1"}"#], [], "",
            "cpu max limit to request ratio per Container is 2, but no limit is specified or limit is 0"
        ),
        (
            #""type":"Pod","min":{"memory":"100Mi"}"#, [""], [], "",
            "minimum memory usage per Pod is 100Mi.  No request is specified"
        ),
        (
            #""type":"Pod","max":{"cpu":"2"}"#, [""], [], "",
            "maximum cpu usage per Pod is 2.  No limit is specified"
        ),
        (
            #""type":"Pod","max":{"cpu":"2"}"#, [#""limits":{"cpu":"1"}"#, #""limits":{"cpu":"1"}"#],
            [#""limits":{"cpu":"2"}"#], "", nil
        ),
        (
            #""type":"Pod","max":{"cpu":"2"}"#, [#""limits":{"cpu":"1"}"#, #""limits":{"cpu":"1500m"}"#], [], "",
            "maximum cpu usage per Pod is 2, but limit is 2500m"
        ),
        (
            #""type":"Pod","max":{"cpu":"2"}"#, [#""limits":{"cpu":"1"}"#], [#""limits":{"cpu":"3"}"#], "",
            "maximum cpu usage per Pod is 2, but limit is 3"
        ),
        (
            #""type":"Pod","max":{"cpu":"2"}"#, [#""limits":{"cpu":"1"}"#], [], #""limits":{"cpu":"4"}"#,
            "maximum cpu usage per Pod is 2, but limit is 4"
        ),
    ]

    @Test("refuse pods that are outside of them", arguments: examples)
    func bounds(
        item: String, containers: [String], initContainers: [String], ofPod: String, refusal: String?
    ) async throws {
        let world = try await World()
        try await world.must(range("{\(item)}"))
        let list = { (name: String, all: [String]) in
            all.enumerated().map { Self.container("\(name)\($0)", $1) }.joined(separator: ",")
        }
        let answer = try await world.ask(
            pod(
                #"""
                "containers":[\#(list("c", containers))],"initContainers":[\#(list("i", initContainers))],
                "resources":{\#(ofPod)}
                """#))
        #expect(answer.status == (refusal == nil ? 201 : 403))
        #expect(answer["message"] == refusal.map { #"pods "p" is forbidden: "# + $0 })
    }

    @Test("refuse claims that are too small or too large, also when these are changed")
    func claims() async throws {
        let world = try await World()
        let path = "/api/v1/namespaces/a/persistentvolumeclaims"
        let claim = { (size: String) in
            Call.post(
                path,
                #"""
                {"metadata":{"name":"c"},"spec":{"accessModes":["ReadWriteOnce"],
                 "resources":{"requests":{"storage":"\#(size)"}}}}
                """#)
        }
        let item = { (max: String) in
            #"{"type":"PersistentVolumeClaim","min":{"storage":"1Gi"},"max":{"storage":"\#(max)"}}"#
        }
        try await world.must(range(item("3Gi")))
        let start = #"persistentvolumeclaims "c" is forbidden: "#
        #expect(
            try await world.ask(claim("1Mi"))["message"]
                == start + "minimum storage usage per PersistentVolumeClaim is 1Gi, but request is 1Mi")
        #expect(
            try await world.ask(claim("5Gi"))["message"]
                == start + "maximum storage usage per PersistentVolumeClaim is 3Gi, but request is 5Gi")
        try await world.must(claim("3Gi"))
        try await world.must(range(item("2Gi"), name: "smaller"))
        let label = Call.merge("\(path)/c", #"{"metadata":{"labels":{"a":"b"}}}"#)
        #expect(
            try await world.ask(label)["message"]
                == start + "maximum storage usage per PersistentVolumeClaim is 2Gi, but request is 3Gi")
    }

    @Test("concern a pod that is there only when it is resized")
    func updates() async throws {
        let world = try await World()
        let container = { (cpu: String) in
            Self.container("c", #""requests":{"cpu":"\#(cpu)"},"limits":{"cpu":"4"}"#)
        }
        try await world.must(pod(#""containers":[\#(container("2"))]"#))
        try await world.must(range(#"{"type":"Container","min":{"cpu":"1"}}"#))
        try await world.must(.merge("\(pods)/p", #"{"metadata":{"labels":{"a":"b"}}}"#))
        let resize = { (cpu: String) in
            Call.merge("\(pods)/p/resize", #"{"spec":{"containers":[\#(container(cpu))]}}"#)
        }
        #expect(
            try await world.ask(resize("500m"))["message"]
                == #"pods "p" is forbidden: minimum cpu usage per Container is 1, but request is 500m"#)
        #expect(try await world.must(resize("1"))["spec.containers.0.resources.requests.cpu"] == "1")
    }
}

extension LimitRangeTests {
    @Test("are rejected with an extreme ratio")
    func extremeRatio() async throws {
        let world = try await World()
        let item = #"{"type":"Pod","min":{"cpu":"1"},"max":{"cpu":"100T"},"maxLimitRequestRatio":{"cpu":"1P"}}"#
        let answer = try await world.ask(
            .post("/api/v1/namespaces/a/limitranges", #"{"metadata":{"name":"l"},"spec":{"limits":[\#(item)]}}"#))
        #expect(answer.status == 422)
        #expect(answer.text.contains("greater than max/min = 100000000000000.000000"))
    }
}
