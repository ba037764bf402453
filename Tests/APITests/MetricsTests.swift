@testable import API
import Authorization
import Monitoring
@testable import Registry
import Testing

@Suite("What /metrics tells")
struct MetricsTests {
    private let path = "/api/v1/namespaces/a/configmaps"

    @Test("requests are counted by HTTP verb, scope and code; refused ones too")
    func requests() async throws {
        let world = try await World()
        try await world.configMap("one")
        try await world.must(.put("\(path)/one", #"{"metadata":{"name":"one"}}"#))
        try await world.must(.merge("\(path)/one?dryRun=All", #"{"data":{"a":"b"}}"#))
        try await world.must(.get(path))
        try await world.must(.get("/api/v1/configmaps"))
        try await world.must(.delete(path))
        #expect(try await world.ask(.get("\(path)/one").by("alice")).status == 403)
        let text = try await world.must(.get("/metrics")).text
        func count(_ code: Int, _ verb: String, _ scope: String, dryRun: String = "") -> String {
            #"apiserver_request_total{code="\#(code)",component="apiserver",dry_run="\#(dryRun)",group="","#
                + #"resource="configmaps",scope="\#(scope)",subresource="",verb="\#(verb)",version="v1"} 1"#
        }
        for line in [
            count(201, "POST", "resource"), count(200, "PUT", "resource"),
            count(200, "PATCH", "resource", dryRun: "All"), count(200, "LIST", "namespace"),
            count(200, "LIST", "cluster"), count(200, "DELETE", "namespace"),
            count(403, "GET", "resource"),
        ] {
            #expect(text.contains(line + "\n"), "\(line)")
        }
        #expect(text.contains(#"apiserver_request_duration_seconds_count{component="apiserver""#))
        #expect(text.contains(#"apiserver_current_inflight_requests{request_kind="mutating"} "#))
    }

    @Test("/metrics/slis has the results of the health checks, and names them as Kubernetes does")
    func indicators() async throws {
        let world = try await World()
        let first = try await world.must(.get("/metrics/slis")).text
        #expect(
            first.contains("\nkubernetes_healthcheck{name=\"poststarthook/rbac/bootstrap-roles\",type=\"healthz\"} 1\n")
        )
        world.server.beginShutdown()
        for _ in 0..<2 { _ = try await world.ask(.get("/readyz?verbose")) }
        let text = try await world.must(.get("/metrics/slis")).text
        #expect(text.contains("\nkubernetes_healthcheck{name=\"shutdown\",type=\"readyz\"} 0\n"))
        #expect(
            text.contains("\nkubernetes_healthchecks_total{name=\"shutdown\",status=\"error\",type=\"readyz\"} 2\n"))
        #expect(text.contains("\nkubernetes_healthchecks_total{name=\"etcd\",status=\"success\",type=\"readyz\"} 2\n"))
        #expect(try await world.must(.get("/livez/poststarthook/crd-informer-synced")).text == "ok")
    }

    @Test("a watch is open until it ends, and counted then")
    func watches() async throws {
        let world = try await World()
        let metrics = world.server.metrics
        var watch: Metrics.Observation? = metrics.observe(
            try watchClass(), code: 200, since: metrics.begin(method: "GET"))
        let open = #"apiserver_longrunning_requests{component="apiserver",group="","#
        #expect(metrics.text().contains(open))
        #expect(watch != nil)
        watch = nil
        #expect(!metrics.text().contains(open))
        #expect(metrics.text().contains(#"verb="WATCH",version="v1"} 1"#))
    }

    private func watchClass() throws -> RequestClass {
        let target = RequestTarget(
            method: "GET", path: "/api/v1/pods", query: QueryParameters("watch=true"))
        return RequestClass(try Router().route(target), target)
    }

    @Test("durations are in the first bucket that holds them, and in all that follow")
    func histograms() {
        var histogram = Histogram(Buckets(seconds: "0.005 0.025 1"))
        for milliseconds in [1, 5, 6, 30, 5000] { histogram.observe(.milliseconds(milliseconds)) }
        var text = ""
        MetricFamily("x", .histogram, "X.", [.init([("a", "b\"c")], .histogram(histogram))])
            .write(to: &text)
        #expect(
            text == """
                # HELP x X.
                # TYPE x histogram
                x_bucket{a="b\\"c",le="0.005"} 2
                x_bucket{a="b\\"c",le="0.025"} 3
                x_bucket{a="b\\"c",le="1"} 4
                x_bucket{a="b\\"c",le="+Inf"} 5
                x_sum{a="b\\"c"} 5.042
                x_count{a="b\\"c"} 5

                """)
    }

    @Test("the most requests at a time are remembered for a second or two")
    func peaks() {
        var peak = PeakCount()
        for _ in 0..<3 { peak.add(1, now: .milliseconds(100)) }
        for _ in 0..<2 { peak.add(-1, now: .milliseconds(200)) }
        #expect(peak.highest(now: .milliseconds(900)) == 3)
        #expect(peak.highest(now: .milliseconds(1900)) == 3)
        #expect(peak.highest(now: .milliseconds(2100)) == 1)
    }
}
