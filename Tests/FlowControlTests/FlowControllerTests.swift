import Monitoring
import Testing
import Waiting

@testable import FlowControl

@Suite("The division of the server")
struct FlowControllerTests {
    private func level(
        _ name: String, shares: Int = 10,
        queuing: PriorityLevel.Queuing? = .init(queueCount: 4, handSize: 1, queueLengthMax: 1)
    ) -> PriorityLevel {
        PriorityLevel(name: name, uid: "level-\(name)", limit: .limited(queuing), shares: shares)
    }

    private func schema(
        _ name: String, _ level: String, precedence: Int = 100, subjects: [FlowSchema.Subject],
        resources: [FlowSchema.ResourceRule] = [
            .init(verbs: ["*"], groups: ["*"], resources: ["*"], isForCluster: true, namespaces: ["*"])
        ], paths: [FlowSchema.PathRule] = []
    ) -> FlowSchema {
        FlowSchema(
            name: name, uid: "schema-\(name)", level: level, precedence: precedence, distinguisher: .user,
            rules: [.init(subjects: subjects, resources: resources, paths: paths)])
    }

    private func get(_ resource: String, by user: String, _ groups: String...) -> RequestDigest {
        RequestDigest(
            user: user, groups: groups, verb: "get", isResource: true, version: "v1", resource: resource,
            namespace: "a",
            name: "b")
    }

    @Test("goes by the first flow schema that matches")
    func classification() async {
        let controller = FlowController(serverSeats: 10)
        let leases = FlowSchema.ResourceRule(
            verbs: ["get"], groups: ["coordination.k8s.io"], resources: ["leases", "nodes/status"], isForCluster: false,
            namespaces: ["kube-system"])
        controller.use(
            [
                schema("nodes", "one", precedence: 200, subjects: [.group("system:nodes")]),
                schema(
                    "accounts", "two", subjects: [.serviceAccount(namespace: "kube-system", name: "*")],
                    resources: [leases]),
                schema("dangling", "three", precedence: 1, subjects: [.everyone]),
                schema(
                    "probes", "one", precedence: 2, subjects: [.everyone], resources: [],
                    paths: [.init(verbs: ["get"], paths: ["/healthz", "/debug/*"])]),
                schema("alice", "two", subjects: [.user("alice"), .serviceAccount(namespace: "a", name: "b")]),
            ], [level("one"), level("two")])
        func match(_ request: RequestDigest) async -> String {
            await controller.admit(request, waitNanosecondsMax: 0).schemaUID
        }
        #expect(await match(get("pods", by: "system:node:n", "system:nodes")) == "schema-nodes")
        #expect(await match(get("pods", by: "alice")) == "schema-alice")
        #expect(await match(get("pods", by: "system:serviceaccount:a:b")) == "schema-alice")
        // The built-in flow schema for the rest has no object here, and so no UID.
        #expect(await match(get("pods", by: "system:serviceaccount:a:c")) == "")
        #expect(await match(get("leases", by: "system:serviceaccount:kube-system:x")) == "")
        func lease(_ namespace: String, subresource: String = "") -> RequestDigest {
            RequestDigest(
                user: "system:serviceaccount:kube-system:x", groups: [], verb: "get", isResource: true,
                group: "coordination.k8s.io", version: "v1", resource: subresource.isEmpty ? "leases" : "nodes",
                subresource: subresource, namespace: namespace)
        }
        #expect(await match(lease("kube-system")) == "schema-accounts")
        #expect(await match(lease("kube-system", subresource: "status")) == "schema-accounts")
        #expect(await match(lease("kube-system", subresource: "scale")) == "")
        #expect(await match(lease("default")) == "")
        #expect(await match(lease("")) == "")
        for (path, isProbe) in [("/healthz", true), ("/healthz/etcd", true), ("/debug/x", true), ("/healthzz", false)] {
            let request = RequestDigest(user: "bob", groups: [], verb: "get", path: path, isResource: false)
            #expect(await match(request) == (isProbe ? "schema-probes" : ""), "\(path)")
        }
    }

    @Test("lets requests wait for others, and refuses those for which there is no place")
    func waiting() async throws {
        let controller = FlowController(serverSeats: 2)
        let one = PriorityLevel.Queuing(queueCount: 1, handSize: 1, queueLengthMax: 1)
        controller.use([schema("all", "all", subjects: [.everyone])], [level("all", queuing: one), .catchAll])
        let request = get("pods", by: "alice")
        func seats(_ wait: Int64? = 3_600_000_000_000) async -> Seats? {
            guard case .admitted(let seats) = await controller.admit(request, waitNanosecondsMax: wait).result else {
                return nil
            }
            return seats
        }
        var held: [Seats?] = []
        while controller.pages[0].executingCount < controller.current.levels[0].share.seats {
            held.append(await seats())
        }
        // Too late at once.
        #expect(await seats(0) == nil)
        let waiting = Task { await seats() != nil }
        try await wait(while: { controller.pages[0].waitingCount < 1 })
        #expect(await seats() == nil)
        let cancelled = Task { await seats(nil) != nil }
        try await wait(while: { controller.pages[0].waitingCount < 2 })
        cancelled.cancel()
        #expect(await cancelled.value == false)
        held = []
        #expect(await waiting.value)
        let page = controller.pages[0]
        #expect(page.name == "all" && page.isIdle && page.requests.isEmpty)
        #expect((page.refusedCount, page.lateCount, page.cancelledCount) == (3, 1, 1))
        var text = ""
        for family in controller.families { family.write(to: &text) }
        let labels = "flow_schema=\"all\",priority_level=\"all\""
        for line in [
            "rejected_requests_total{\(labels),reason=\"queue-full\"} 1",
            "rejected_requests_total{\(labels),reason=\"time-out\"} 2",
            "current_inqueue_requests{\(labels)} 0", "current_executing_seats{\(labels)} 0",
            "request_wait_duration_seconds_count{execute=\"false\",\(labels)} 2",
            "nominal_limit_seats{priority_level=\"all\"} 2",
        ] {
            #expect(text.contains("\napiserver_flowcontrol_\(line)\n"), "\(line)")
        }
    }

    @Test("keeps a level that is gone until its last request has ended")
    func ending() async {
        let controller = FlowController(serverSeats: 10)
        controller.use([schema("all", "old", subjects: [.everyone])], [level("old")])
        let request = get("pods", by: "alice")
        var old: Admission? = await controller.admit(request, waitNanosecondsMax: 0)
        controller.use([schema("all", "new", subjects: [.everyone])], [level("new")])
        #expect(controller.pages.map(\.name) == ["catch-all", "exempt", "new", "old"])
        #expect(controller.pages.last?.isEnding == true)
        #expect(await controller.admit(request, waitNanosecondsMax: 0).levelUID == "level-new")
        #expect(old?.levelUID == "level-old")
        old = nil
        controller.adjust()
        #expect(controller.pages.map(\.name) == ["catch-all", "exempt", "new"])
    }

    @Test("leaves a seat to a level that may lend all, whatever exempt requests have used")
    func lastSeat() async {
        let controller = FlowController(serverSeats: 4)
        let lender = PriorityLevel(name: "lender", uid: "", limit: .limited(nil), shares: 10, lendablePercent: 100)
        controller.use([schema("all", "lender", subjects: [.everyone])], [lender])
        var exempt: [Admission] = []
        for _ in 0..<20 {
            exempt.append(await controller.admit(get("pods", by: "root", "system:masters"), waitNanosecondsMax: 0))
        }
        controller.adjust()
        if case .refused = await controller.admit(get("pods", by: "alice"), waitNanosecondsMax: 0).result {
            Issue.record("the level has no seat")
        }
        #expect(exempt.allSatisfy { $0.isExempt })
    }

    @Test("goes by what requests cost")
    func estimates() {
        typealias Stored = WorkEstimate.StoredObjects
        func seats(_ count: Int, _ bytes: Int, limit: Int = 0, seatsMax: Int = 0) -> Int {
            WorkEstimate.list(Stored(count: count, bytesAverage: bytes), limit: limit, seatsMax: seatsMax).initialSeats
        }
        #expect([seats(0, 0), seats(10, 1_000), seats(101, 1_000), seats(1_000_000, 1_000)] == [1, 1, 2, 10])
        #expect([seats(1_000, 1_000, limit: 250), seats(1_000, 1_000, seatsMax: 4)] == [3, 4])
        #expect(WorkEstimate.change(watchCount: 9, seatsMax: 0).finalSeats == 0)
        let some = WorkEstimate.change(watchCount: 25, seatsMax: 0)
        #expect((some.finalSeats, some.additionalNanoseconds) == (3, 5_000_000))
        let many = WorkEstimate.change(watchCount: 1_000, seatsMax: 5)
        #expect((many.finalSeats, many.additionalNanoseconds) == (5, 100_000_000))
    }

    @Test("counts the watches that are told of a change")
    func watches() {
        func request(_ verb: String, _ namespace: String, _ name: String) -> RequestDigest {
            RequestDigest(
                user: "", groups: [], verb: verb, isResource: true, resource: "pods", namespace: namespace, name: name)
        }
        let table = WatchTable()
        var marks = [("", ""), ("a", ""), ("a", "x"), ("b", ""), ("a", "y")].map {
            table.add(request("watch", $0.0, $0.1))
        }
        #expect(marks.count == 5)
        #expect(table.count(of: request("update", "a", "x")) == 3)
        #expect(table.count(of: request("create", "b", "")) == 2)
        marks = []
        #expect(table.count(of: request("update", "a", "x")) == 0)
    }

    @Test("tells refused clients to come back later if there are many")
    func retries() {
        var retry = RetryTime()
        func refuse(_ count: Int, at second: Int64) -> Int {
            (0..<count).reduce(0) { _, _ in retry.refuse(at: Moment(nanoseconds: second * 1_000_000_000)) }
        }
        #expect((100...103).map { refuse(10, at: $0) } == [1, 2, 2, 4])
        #expect([110, 111, 120].map { refuse(1, at: $0) } == [3, 2, 1])
    }
}
