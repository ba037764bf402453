import API
import Registry
import Testing

@Suite("Resource quotas")
struct ResourceQuotaTests {
    private let quotas = "/api/v1/namespaces/a/resourcequotas"
    private let maps = "/api/v1/namespaces/a/configmaps"
    private let pods = "/api/v1/namespaces/a/pods"

    /// Creates a quota that a controller has counted.
    private func quota(
        _ world: World, _ hard: String, used: String
    ) async throws {
        try await world.must(
            .post(quotas, #"{"metadata":{"name":"q"},"spec":{"hard":{\#(hard)}}}"#))
        try await world.must(
            .merge("\(quotas)/q/status", #"{"status":{"hard":{\#(hard)},"used":{\#(used)}}}"#))
    }

    private func used(_ world: World, _ resource: String, of name: String = "q") async throws -> String? {
        let answer = try await world.must(.get("\(quotas)/\(name)"))
        return answer["status.used.\(resource)"]
    }

    private func map(_ name: String) -> Call { .post(maps, #"{"metadata":{"name":"\#(name)"}}"#) }

    @Test("let exactly as many objects in as they have places, however many come at once, at two members")
    func concurrency() async throws {
        let world = try await World()
        let other = try world.anotherServer()
        defer { other.stop() }
        try await quota(world, #""configmaps":"50""#, used: #""configmaps":"0""#)
        let answers = try await withThrowingTaskGroup(of: (status: Int, message: String).self) { group in
            for number in 0..<100 {
                group.addTask {
                    let answer = try await world.ask(map("m\(number)"), of: number % 2 == 0 ? other : nil)
                    return (answer.status, answer["message"] ?? "")
                }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
        #expect(answers.count { $0.status == 201 } == 50)
        let refused = answers.filter { $0.status == 403 }
        #expect(refused.count == 50)
        #expect(
            refused.allSatisfy {
                $0.message.hasSuffix(
                    "exceeded quota: q, requested: configmaps=1, used: configmaps=50, limited: configmaps=50")
            })
        #expect(try await used(world, "configmaps") == "50")
        #expect(try await world.must(.get(maps)).count("items") == 50)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for name in try await world.must(.get(maps)).each("metadata.name") {
                group.addTask { try await world.must(.delete("\(maps)/\(name)")) }
            }
            try await group.waitForAll()
        }
        #expect(try await used(world, "configmaps") == "0")
    }

    @Test("can be changed by a write that only their usage overtakes, and lose none of it")
    func overtaken() async throws {
        let world = try await World()
        try await quota(world, #""configmaps":"1000""#, used: #""configmaps":"0""#)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for writer in 0..<8 {
                group.addTask { for number in 0..<20 { try await world.must(map("m\(writer)-\(number)")) } }
            }
            for limit in 1001...1020 {
                let written = try await world.must(
                    .merge("\(quotas)/q/status", #"{"status":{"hard":{"configmaps":"\#(limit)"}}}"#))
                #expect(written["status.hard.configmaps"] == "\(limit)")
            }
            try await group.waitForAll()
        }
        #expect(try await used(world, "configmaps") == "160")
    }

    @Test("follow a pod from its creation to its end")
    func pod() async throws {
        let world = try await World()
        try await quota(
            world, #""pods":"1","count/pods":"2","requests.cpu":"1""#,
            used: #""pods":"0","count/pods":"0","requests.cpu":"0""#)
        func pod(_ name: String, cpu: String) -> Call {
            .post(
                pods,
                #"""
                {"metadata":{"name":"\#(name)"},"spec":{"containers":[
                 {"name":"c","image":"i","resources":{"requests":{"cpu":"\#(cpu)"}}}]}}
                """#)
        }
        let large = try await world.ask(pod("p", cpu: "2"))
        #expect(
            large["message"]
                == "pods \"p\" is forbidden: exceeded quota: q, requested: requests.cpu=2, used: requests.cpu=0, "
                + "limited: requests.cpu=1")
        var trial = pod("p", cpu: "2")
        trial.target += "?dryRun=All"
        #expect(try await world.ask(trial).status == 403)
        trial = pod("p", cpu: "1")
        trial.target += "?dryRun=All"
        #expect(try await world.ask(trial).status == 201)
        #expect(try await used(world, "pods") == "0")

        try await world.must(pod("p", cpu: "500m"))
        #expect(try await used(world, "requests.cpu") == nil, "the path has a dot")
        #expect(try await world.must(.get("\(quotas)/q")).text.contains(#""requests.cpu":"500m""#))
        #expect(try await world.ask(pod("second", cpu: "1m")).status == 403)
        try await world.must(.merge("\(pods)/p/status", #"{"status":{"phase":"Succeeded"}}"#))
        #expect(try await used(world, "pods") == "0")
        #expect(try await used(world, "count/pods") == "1")
        try await world.must(pod("second", cpu: "1"))
        #expect(try await world.ask(pod("third", cpu: "0")).status == 403)
        try await world.must(.delete("\(pods)/p"))
        #expect(try await used(world, "count/pods") == "1")
    }

    @Test("refuse an update that uses more, and follow one that uses less")
    func update() async throws {
        let world = try await World()
        try await quota(world, #""services.nodeports":"2""#, used: #""services.nodeports":"0""#)
        let services = "/api/v1/namespaces/a/services"
        func ports(_ count: Int) -> String {
            (1...count).map { #"{"name":"p\#($0)","port":\#($0)}"# }.joined(separator: ",")
        }
        try await world.must(
            .post(services, #"{"metadata":{"name":"s"},"spec":{"type":"NodePort","ports":[\#(ports(2))]}}"#))
        let refused = try await world.ask(.merge("\(services)/s", #"{"spec":{"ports":[\#(ports(3))]}}"#))
        #expect(refused.status == 403)
        #expect(refused["message"]?.contains("requested: services.nodeports=1, used: services.nodeports=2") == true)
        try await world.must(.merge("\(services)/s", #"{"spec":{"type":"ClusterIP","ports":[\#(ports(3))]}}"#))
        #expect(try await world.must(.get("\(quotas)/q")).text.contains(#""used":{"services.nodeports":"0"}"#))
    }

    @Test("do not count before their status is known, nor in other namespaces, nor if the plugin is off")
    func others() async throws {
        let world = try await World()
        try await world.must(.post(quotas, #"{"metadata":{"name":"new"},"spec":{"hard":{"configmaps":"0"}}}"#))
        try await world.must(map("m"))
        #expect(try await used(world, "configmaps", of: "new") == nil)
        try await world.must(.delete("\(quotas)/new"))
        try await quota(world, #""configmaps":"0""#, used: #""configmaps":"0""#)
        try await world.configMap("m", in: "b")
        #expect(try await world.ask(map("n")).status == 403)

        let off = try await World(admission: AdmissionSettings(enabling: [], disabling: ["ResourceQuota"]))
        try await quota(off, #""configmaps":"0""#, used: #""configmaps":"0""#)
        try await off.must(map("m"))
        #expect(try await used(off, "configmaps") == "1")
    }

    @Test("count quotas and custom objects")
    func kinds() async throws {
        let world = try await World()
        try await world.must(
            .post(
                "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                #"""
                {"metadata":{"name":"cars.example.com"},"spec":{"group":"example.com","scope":"Namespaced",
                 "names":{"plural":"cars","singular":"car","kind":"Car"},"versions":[{"name":"v1","served":true,
                 "storage":true,"schema":{"openAPIV3Schema":{"type":"object"}}}]}}
                """#))
        let definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/cars.example.com/status"
        try await world.must(
            .merge(
                definition,
                #"""
                {"status":{"acceptedNames":{"plural":"cars","kind":"Car"},"conditions":[
                 {"type":"NamesAccepted","status":"True","reason":"a","message":"","lastTransitionTime":null},
                 {"type":"Established","status":"True","reason":"a","message":"","lastTransitionTime":null}]}}
                """#))
        try await quota(
            world, #""count/cars.example.com":"1","resourcequotas":"2""#,
            used: #""count/cars.example.com":"0","resourcequotas":"1""#)
        let cars = "/apis/example.com/v1/namespaces/a/cars"
        try await world.must(.post(cars, #"{"apiVersion":"example.com/v1","kind":"Car","metadata":{"name":"a"}}"#))
        let second = try await world.ask(
            .post(cars, #"{"apiVersion":"example.com/v1","kind":"Car","metadata":{"name":"b"}}"#))
        #expect(
            second["message"] == "cars.example.com \"b\" is forbidden: exceeded quota: q, "
                + "requested: count/cars.example.com=1, used: count/cars.example.com=1, limited: count/cars.example.com=1"
        )
        try await world.must(.post(quotas, #"{"metadata":{"name":"second"},"spec":{}}"#))
        #expect(try await world.ask(.post(quotas, #"{"metadata":{"name":"third"},"spec":{}}"#)).status == 403)
        try await world.must(.delete("\(quotas)/second"))
        try await world.must(.delete("\(quotas)/q"))
    }
}
