import APIClient
import CaseFiles
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("A horizontal pod autoscaler")
struct AutoscalerTests {
    @Test(arguments: try Case.load("autoscaler"))
    func scales(_ example: Case) {
        var world = AutoscalerWorld()
        for line in example.script { world.play(line) }
        #expect(world.lines == example.expected)
    }

    private func read(_ metric: (inout AutoscalingV2.MetricSpec) -> Void, _ api: FakeAPI) async -> String {
        let kinds = ServedKinds(client: api, time: ManualTime(), logger: Logger(label: "tests"))
        let reader = MetricsReader(client: api, kinds: kinds, namespace: "a", selector: "app=web")
        var spec = AutoscalingV2.MetricSpec()
        metric(&spec)
        switch await reader.read(spec) {
        case .success(.pods(let values, _)):
            return values.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
        case .success(.total(let value)): return "\(value)"
        case .failure(let error): return "\(error)"
        }
    }

    @Test("reads what pods use, also of one container")
    func usage() async {
        let api = FakeAPI(time: ManualTime())
        api.serve(
            """
            {"items":[
              {"metadata":{"name":"p1"},"containers":[{"name":"main","usage":{"cpu":"70m"}},{"name":"log","usage":{"cpu":"5m"}}]},
              {"metadata":{"name":"p2"},"containers":[{"name":"main","usage":{"cpu":"1"}},{"name":"log","usage":{}}]}]}
            """, at: "/apis/metrics.k8s.io/v1beta1/namespaces/a/pods?labelSelector=app%3Dweb")
        let whole = await read({ $0.resource = AutoscalingV2.ResourceMetricSource { $0.name = "cpu" } }, api)
        #expect(whole == "p1=75")
        let main = await read(
            {
                $0.containerResource = AutoscalingV2.ContainerResourceMetricSource {
                    ($0.name, $0.container) = ("cpu", "main")
                }
            }, api)
        #expect(main == "p1=70 p2=1000")
    }

    @Test("reads custom and external metrics in the version that is served")
    func custom() async {
        let api = FakeAPI(time: ManualTime())
        let pods = { (spec: inout AutoscalingV2.MetricSpec) in
            spec.pods = AutoscalingV2.PodsMetricSource { $0.metric.name = "hits" }
        }
        #expect(
            await read(pods, api)
                == "unable to get metric hits: unable to fetch metrics from custom metrics API: "
                + "no custom metrics API (custom.metrics.k8s.io) registered")
        api.serve(
            #"{"versions":[{"groupVersion":"custom.metrics.k8s.io/v1beta1"}]}"#, at: "/apis/custom.metrics.k8s.io")
        let path = "/apis/custom.metrics.k8s.io/v1beta1/namespaces/a"
        api.serve(
            #"{"items":[{"describedObject":{"name":"p1"},"value":"1500m"}]}"#,
            at: "\(path)/pods/*/hits?labelSelector=app%3Dweb")
        #expect(await read(pods, api) == "p1=1500")
        api.serve(
            #"{"items":[{"describedObject":{"name":"main"},"value":"12"}]}"#,
            at: "\(path)/ingresses.networking.k8s.io/main/hits")
        let object = await read(
            {
                $0.object = AutoscalingV2.ObjectMetricSource {
                    $0.metric.name = "hits"
                    $0.describedObject.apiVersion = "networking.k8s.io/v1"
                    ($0.describedObject.kind, $0.describedObject.name) = ("Ingress", "main")
                }
            }, api)
        #expect(object == "12000")
        for (version, kind, place) in [
            ("", "Service", "services/main"), ("", "Namespace", "metrics"),
            ("networking.k8s.io/v1beta1", "Ingress", "ingresses.networking.k8s.io/main"),
        ] {
            api.serve(#"{"items":[{"describedObject":{"name":"main"},"value":"5"}]}"#, at: "\(path)/\(place)/load")
            var source = AutoscalingV2.ObjectMetricSource()
            source.metric.name = "load"
            source.describedObject.apiVersion = version
            source.describedObject.kind = kind
            source.describedObject.name = "main"
            #expect(await read({ $0.object = source }, api) == "5000", "\(kind) in the version \(version)")
        }
        api.serve(
            #"{"items":[{"value":"3"},{"value":"4"}]}"#,
            at: "/apis/external.metrics.k8s.io/v1beta1/namespaces/a/queue?labelSelector=name%3Djobs")
        let external = await read(
            {
                $0.external = AutoscalingV2.ExternalMetricSource {
                    $0.metric.name = "queue"
                    $0.metric.selector = MetaV1.LabelSelector { $0.matchLabels = ["name": "jobs"] }
                }
            }, api)
        #expect(external == "7000")
    }

    @Test(
        "sums external values as Kubernetes does",
        arguments: [
            (["-3"], true, "\(Int64.max)"), (["-3", "4"], true, "\(Int64.max)"), (["4", "-3"], true, "1000"),
            (["-3"], false, "-3000"), (["5E", "5E", "-5E"], false, "\(Int64.max)"),
            (["-5E", "-5E"], false, "\(Int64.min)"),
        ] as [([String], Bool, String)])
    func externalSum(values: [String], isAverage: Bool, expected: String) async {
        let api = FakeAPI(time: ManualTime())
        let items: String = values.map { #"{"value":"\#($0)"}"# }.joined(separator: ",")
        api.serve(#"{"items":[\#(items)]}"#, at: "/apis/external.metrics.k8s.io/v1beta1/namespaces/a/queue")
        var source = AutoscalingV2.ExternalMetricSource()
        source.metric.name = "queue"
        if isAverage { source.target.averageValue = Quantity(1) } else { source.target.value = Quantity(1) }
        #expect(await read({ $0.external = source }, api) == expected)
    }

    @Test("saturates the sum of a pod's requests")
    func hugeRequests() throws {
        var container = CoreV1.Container()
        container.resources.requests = ["memory": try Quantity(parsing: "17179869184Mi")]
        let pod = CoreV1.Pod { $0.spec.containers = [container, container] }
        #expect(try pod.request(of: "memory", container: nil) == .max)
    }
}

@Suite("The usage that an autoscaler compares")
struct UsageComparisonTests {
    private static let now = Timestamp(seconds: 10_000)

    private func replicas(
        _ readySince: [Int], measuredFor window: Int, ready: String = "True",
        settings: AutoscalerSettings = AutoscalerSettings()
    ) throws -> Int {
        let pods = readySince.enumerated().map { index, seconds in
            CoreV1.Pod {
                $0.metadata.name = "p\(index)"
                $0.status.phase = "Running"
                $0.status.startTime = Self.now - .seconds(seconds + 1)
                $0.status.conditions = [
                    CoreV1.PodCondition {
                        ($0.type, $0.status) = ("Ready", ready)
                        $0.lastTransitionTime = Self.now - .seconds(seconds)
                    }
                ]
            }
        }
        let names = pods.map(\.metadata.name)
        return try UsageComparison(
            resource: "cpu", container: nil, target: .average(100), currentReplicas: pods.count, pods: pods,
            usages: Dictionary(uniqueKeysWithValues: names.map { ($0, 300) }),
            since: Dictionary(uniqueKeysWithValues: names.map { ($0, Self.now - .seconds(window)) }),
            tolerance: Tolerance(below: 0.1, above: 0.1), now: Self.now, settings: settings
        ).result().replicas
    }

    @Test("leaves out a pod that was still starting while it was measured")
    func starting() throws {
        #expect(try replicas([1000, 60], measuredFor: 30) == 6)
        #expect(try replicas([1000, 10], measuredFor: 30) == 3)
        #expect(throws: MetricError.self) { try replicas([10], measuredFor: 30) }
    }

    @Test("follows the settings for how long a pod is starting")
    func startSettings() throws {
        var settings = AutoscalerSettings()
        settings.cpuInitializationPeriod = .seconds(5)
        #expect(try replicas([1000, 10], measuredFor: 30, settings: settings) == 6)
        #expect(throws: MetricError.self) { try replicas([1000], measuredFor: 30, ready: "False", settings: settings) }
        settings.initialReadinessDelay = .zero
        #expect(try replicas([1000], measuredFor: 30, ready: "False", settings: settings) == 3)
    }
}

/// An autoscaler and the pods that it scales. Each line of a script lets it look once.
private struct AutoscalerWorld {
    private var autoscaler = AutoscalingV2.HorizontalPodAutoscaler()
    private var replicas = 1
    private var pendingPods = 0
    /// What each pod uses of its request of 100m.
    private var usage = "10m"
    /// The value of an external metric.
    private var total: SaturatingInt?
    private var rivals: [ObjectKey] = []
    private var history = ScalingHistory()
    private var settings = AutoscalerSettings()
    private var now = start
    private(set) var lines: [String] = []
    private static let start = Timestamp(seconds: 1_000_000)

    mutating func play(_ line: Line) {
        switch line.verb {
        case "autoscaler":
            autoscaler.spec = Self.spec(line)
            replicas = line.int("replicas") ?? 1
            if let seconds = line.int("default-window") { settings.downscaleWindow = .seconds(seconds) }
            if let percent = line.int("default-tolerance") { settings.tolerance = Double(percent) / 100 }
        case "use": usage = line.name
        case "total": total = Int64(line.name).map { SaturatingInt($0) }
        case "rival": rivals = [ObjectKey(namespace: "", name: line.name)]
        case "pending": pendingPods = Int(line.name) ?? 0
        case "wait": now = now + .seconds(Int(line.name) ?? 0)
        default: Issue.record("no such line: \(line.verb)")
        }
        look()
    }

    private static func spec(_ line: Line) -> AutoscalingV2.HorizontalPodAutoscalerSpec {
        AutoscalingV2.HorizontalPodAutoscalerSpec {
            $0.minReplicas = line.int("min")
            $0.maxReplicas = line.int("max") ?? 10
            $0.metrics = [metric(line)]
            guard line["up"] != nil || line["down"] != nil else { return }
            $0.behavior = AutoscalingV2.HorizontalPodAutoscalerBehavior {
                $0.scaleUp = rules(line["up"] ?? "100%/15", window: 0)
                $0.scaleDown = rules(line["down"] ?? "100%/15", window: line.int("window") ?? 300)
            }
        }
    }

    private static func metric(_ line: Line) -> AutoscalingV2.MetricSpec {
        AutoscalingV2.MetricSpec {
            if let requests = line["requests"] {
                $0.type = "Pods"
                $0.pods = AutoscalingV2.PodsMetricSource { $0.metric.name = requests }
            } else if let queue = line["queue"] {
                $0.type = "External"
                $0.external = AutoscalingV2.ExternalMetricSource {
                    $0.metric.name = queue
                    $0.target.value = line.int("value").map { Quantity($0) }
                    $0.target.averageValue = line.int("each").map { Quantity($0) }
                }
            } else {
                $0.type = "Resource"
                $0.resource = AutoscalingV2.ResourceMetricSource {
                    $0.name = "cpu"
                    $0.target.averageUtilization = line.int("cpu")
                    $0.target.averageValue = line.int("average").map { Quantity(milli: $0) }
                }
            }
        }
    }

    /// `2/60` for two pods a minute, `100%/15`, or `Disabled`.
    private static func rules(_ text: String, window: Int) -> AutoscalingV2.HPAScalingRules {
        let parts = text.split(separator: "/")
        return AutoscalingV2.HPAScalingRules {
            $0.stabilizationWindowSeconds = window
            $0.selectPolicy = parts.count == 1 ? text : "Max"
            guard parts.count == 2 else { return }
            $0.policies = [
                AutoscalingV2.HPAScalingPolicy {
                    $0.type = parts[0].hasSuffix("%") ? "Percent" : "Pods"
                    $0.value = Int(parts[0].filter(\.isNumber)) ?? 0
                    $0.periodSeconds = Int(parts[1]) ?? 0
                }
            ]
        }
    }

    private static func pod(_ name: String, ready: Bool) -> CoreV1.Pod {
        CoreV1.Pod {
            $0.metadata.name = name
            $0.spec.containers = [
                CoreV1.Container {
                    $0.name = "main"
                    $0.resources.requests = ["cpu": Quantity(milli: 100)]
                }
            ]
            $0.status.phase = ready ? "Running" : "Pending"
            $0.status.startTime = start - .seconds(1000)
            $0.status.conditions = [
                CoreV1.PodCondition {
                    $0.type = "Ready"
                    $0.status = ready ? "True" : "False"
                }
            ]
        }
    }

    private var reading: MetricsReader.Reading {
        if let total { return .success(.total(total * 1000)) }
        if autoscaler.spec.metrics.first?.resource == nil { return .failure(MetricError("nobody measures it")) }
        let used = (try? Quantity(parsing: usage))?.milliunits ?? 0
        return .success(.pods(Dictionary(uniqueKeysWithValues: (0..<replicas).map { ("p\($0)", used) })))
    }

    private mutating func look() {
        let pods = (0..<replicas).map { Self.pod("p\($0)", ready: $0 >= pendingPods) }
        let observed = ObservedAutoscaler(
            autoscaler: autoscaler,
            scale: AutoscalingV1.Scale {
                $0.spec.replicas = replicas
                $0.status.replicas = replicas
                $0.status.selector = "app=web"
            }, pods: pods, readings: [reading], rivals: rivals, history: history, now: now,
            uptime: now - Self.start, settings: settings)
        let outcome = observed.reconcile()
        history = outcome.history
        autoscaler.status = outcome.status
        let used = outcome.status.currentMetrics.first?.resource?.current
        var words = ["\(replicas)"]
        let external = outcome.status.currentMetrics.first?.external?.current
        if let value = external?.value ?? external?.averageValue { words.append("value=\(value.text)") }
        if let percent = used?.averageUtilization {
            words.append("used=\(percent)%")
        } else if let average = used?.averageValue {
            words.append("used=\(average.text)")
        }
        for condition in outcome.status.conditions where condition.reason != "SucceededGetScale" {
            words.append("\(condition.type)=\(condition.status),\(condition.reason)")
        }
        lines.append(words.joined(separator: " "))
        if let (wanted, reason) = outcome.rescale {
            lines.append("scale to \(wanted): \(reason)")
            history.change(by: wanted - replicas, now: now - Self.start)
            replicas = wanted
        }
    }
}
