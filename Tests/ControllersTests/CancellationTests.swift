import APIClient
import FakeAPI
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

/// A server that is told to stop waits for its controllers. They may wait for an answer that never comes, because the
/// cluster has lost its majority.
@Suite("Controllers end when they are told to")
struct CancellationTests {
    let time = ManualTime()
    let api: FakeAPI

    init() { api = FakeAPI(time: time) }

    @Test(
        "while the API does not answer",
        arguments: [
            "list customresourcedefinitions", "watch customresourcedefinitions", "list widgets", "watch widgets",
            "list nodes", "watch nodes", "list pods", "list secrets", "create serviceaccounts", "get configmaps",
            "create pods", "create events",
        ])
    func stop(_ call: String) async throws {
        try await prepare()
        let words = call.split(separator: " ").map(String.init)
        api.stall(words[0], words[1])
        var settings = ControllerSettings()
        settings.rootCertificates = "PEM"
        settings.cloud = IPv4Range("192.0.2.0/24").map(LocalCloud.init)
        settings.nodeNetworks = IPv4Range("10.0.0.0/16").flatMap { NodeNetworks(range: $0, bits: 24) }
        let controllers = ControllerSet(
            clients: { [api] _ in api }, time: time, logger: Logger(label: "test"), settings: settings)
        let task = Task { await controllers.run() }
        #expect(await eventually { api.hasStalled })
        task.cancel()
        await task.value
    }

    @Test("which are part of the server, too", arguments: ["list", "watch"])
    func stopServerParts(_ verb: String) async throws {
        try await prepare()
        api.stall(verb, "customresourcedefinitions")
        api.stall(verb, "apiservices")
        let definitions = DefinitionController(client: api, time: time, logger: Logger(label: "test"))
        let services = APIServiceController(client: api, time: time, logger: Logger(label: "test")) { _ in
            ApiregistrationV1.APIServiceCondition()
        }
        let task = Task {
            async let ending: Void = definitions.run()
            await services.run()
            await ending
        }
        #expect(await eventually { api.hasStalled })
        task.cancel()
        await task.value
    }

    @Test("while the served kinds are announced")
    func stopDuringAnnouncement() async {
        for _ in 0..<300 {
            let kinds = ServedKinds(client: api, time: time, logger: Logger(label: "test"))
            let streams = (0..<50).map { _ in kinds.changes() }
            let observers = Task {
                await withDiscardingTaskGroup { group in
                    for stream in streams { group.addTask { for await _ in stream {} } }
                }
            }
            for _ in 0..<100 { await Task.yield() }
            async let announcing: Void = kinds.complete()
            observers.cancel()
            await announcing
            await observers.value
            #expect(await kinds.changes().contains { if case .complete = $0 { true } else { false } })
        }
    }

    /// Objects for which controllers make calls of all sorts.
    private func prepare() async throws {
        for name in ["default", "kube-system"] {
            _ = try await api.create(
                CoreV1.Namespace {
                    $0.metadata.name = name
                    $0.status.phase = "Active"
                })
        }
        _ = try await api.create(Definition.widgets)
        _ = try await api.create(
            AppsV1.ReplicaSet {
                $0.metadata.name = "web"
                $0.metadata.namespace = "default"
                $0.spec.replicas = 1
                $0.spec.selector = MetaV1.LabelSelector { $0.matchLabels = ["app": "web"] }
                $0.spec.template.metadata.labels = ["app": "web"]
            })
        _ = try await api.create(
            CoreV1.Secret {
                $0.metadata.name = "owned"
                $0.metadata.namespace = "default"
                $0.metadata.ownerReferences = [
                    MetaV1.OwnerReference {
                        ($0.apiVersion, $0.kind, $0.name, $0.uid) = ("v1", "ConfigMap", "gone", "gone")
                    }
                ]
            })
    }
}

extension Definition {
    /// The established definition of the kind Widget, which is in namespaces.
    static var widgets: Definition {
        Definition {
            $0.metadata.name = "widgets.example.com"
            $0.spec.group = "example.com"
            $0.spec.scope = "Namespaced"
            $0.spec.names.plural = "widgets"
            $0.spec.versions = [
                ApiextensionsV1.CustomResourceDefinitionVersion {
                    $0.name = "v1"
                    $0.served = true
                    $0.storage = true
                }
            ]
            $0.status.acceptedNames.plural = "widgets"
            $0.status.acceptedNames.kind = "Widget"
            $0.status.conditions = [
                ApiextensionsV1.CustomResourceDefinitionCondition {
                    $0.type = "Established"
                    $0.status = "True"
                }
            ]
        }
    }
}
