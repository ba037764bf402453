import APIClient
import FakeAPI
import Kubernetes
import Logging
import Monitoring
import Scheduler
import Testing
import Wire

@Suite("Pods of another profile")
struct ProfileTests {
    @Test("have its name in their events and metrics")
    func names() async throws {
        let time = ManualTime()
        let (api, metrics) = (FakeAPI(time: time), SchedulerMetrics())
        let yaml = """
            apiVersion: kubescheduler.config.k8s.io/v1
            kind: KubeSchedulerConfiguration
            profiles: [{schedulerName: default-scheduler}, {schedulerName: tight}]
            """
        let scheduler = Scheduler(
            client: api, time: time, configuration: try SchedulerConfiguration(try Value(yaml: Array(yaml.utf8))),
            pluginDirectory: "/nowhere", logger: Logger(label: "test"), metrics: metrics)
        _ = try await api.create(
            CoreV1.Node {
                $0.metadata.name = "n1"
                $0.status.allocatable = ["cpu": Quantity(4), "pods": Quantity(10)]
            })
        for (name, cpu) in [("small", 1), ("large", 5)] {
            _ = try await api.create(
                CoreV1.Pod {
                    ($0.metadata.name, $0.metadata.namespace) = (name, "default")
                    $0.spec.schedulerName = "tight"
                    $0.spec.containers = [
                        CoreV1.Container { $0.resources.requests = ["cpu": Quantity(cpu)] }
                    ]
                })
        }
        let task = Task { await scheduler.run() }
        func events() -> [String] {
            api.all(CoreV1.Event.self).map { "\($0.reason) \($0.reportingComponent)" }.sorted()
        }
        #expect(await eventually { events() == ["FailedScheduling tight", "Scheduled tight"] })
        func isShown(_ line: String) -> Bool {
            var text = ""
            for family in metrics.families { family.write(to: &text) }
            return text.contains("\n\(line)")
        }
        #expect(
            await eventually { isShown(#"scheduler_unschedulable_pods{plugin="NodeResourcesFit",profile="tight"} 1"#) })
        #expect(
            await eventually {
                isShown(
                    "scheduler_plugin_evaluation_total"
                        + #"{plugin="NodeResourcesFit",extension_point="PreFilter",profile="tight"} 2"#)
            })
        #expect(
            await eventually {
                isShown(
                    "scheduler_plugin_execution_duration_seconds_count"
                        + #"{plugin="DefaultBinder",extension_point="Bind",status="Success"} 1"#)
            })
        task.cancel()
        await task.value
    }
}
