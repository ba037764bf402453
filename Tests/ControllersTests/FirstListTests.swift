import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("A controller waits for the first list of every informer that it has requested")
struct FirstListTests {
    @Test("so that workloads never see an empty history")
    func revisions() async throws {
        let time = ManualTime()
        let api = FakeAPI(time: time)
        let metadata = MetaV1.ObjectMeta {
            $0.name = "web"
            $0.namespace = "a"
        }
        let selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
        let template = CoreV1.PodTemplateSpec { $0.metadata.labels = ["app": "web"] }
        _ = try await api.create(
            AppsV1.DaemonSet {
                $0.metadata = metadata
                $0.spec.selector = selector
                $0.spec.template = template
            })
        _ = try await api.create(
            AppsV1.StatefulSet {
                $0.metadata = metadata
                $0.spec.selector = selector
                $0.spec.template = template
            })
        _ = try await api.create(
            AppsV1.Deployment {
                $0.metadata = metadata
                $0.spec.selector = selector
                $0.spec.template = template
                $0.spec.replicas = 1
            })
        api.stall("list", "controllerrevisions")
        let controllers = ControllerSet(
            clients: { _ in api }, time: time, logger: Logger(label: "test"), settings: ControllerSettings())
        let task = Task { await controllers.run() }
        // The Deployment's pod takes two controllers, one after the other.
        #expect(await eventually { api.hasStalled && !api.all(CoreV1.Pod.self).isEmpty })
        task.cancel()
        await task.value
        #expect(api.all(AppsV1.ControllerRevision.self).isEmpty)
    }
}
