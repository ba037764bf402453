import APIClient
import APIErrors
import Kubernetes
import Logging
import Testing
import Wire

@testable import Controllers

@Suite("Names of definitions")
struct DefinitionNameTests {
    private let now = Timestamp(seconds: 1_700_000_000)

    @Test("are accepted if no other definition of the group has them")
    func accepted() {
        let status = DefinitionStatus.of(definition("widgets", "Widget"), among: [], now: now)
        #expect(status.acceptedNames.listKind == "WidgetList" && status.acceptedNames.singular == "widget")
        #expect(describe(status) == ["NamesAccepted True NoConflicts", "Established True InitialNamesAccepted"])
    }

    @Test("are accepted one step before the definition is established")
    func installing() {
        let status = DefinitionStatus.next(of: definition("widgets", "Widget"), among: [], now: now)
        #expect(describe(status) == ["NamesAccepted True NoConflicts", "Established False Installing"])
    }

    @Test("are kept by whoever had them first")
    func conflicts() {
        var first = definition("widgets", "Widget", short: ["w"])
        first.status = DefinitionStatus.of(first, among: [], now: now)
        let second = definition("gadgets", "Widget", short: ["w"])
        let status = DefinitionStatus.of(second, among: [first, second], now: now)
        #expect(status.acceptedNames.plural == "gadgets" && status.acceptedNames.kind == "")
        #expect(describe(status) == ["NamesAccepted False ListKindConflict", "Established False NotAccepted"])
        #expect(status.conditions.first?.message == #""WidgetList" is already in use"#)
        var other = second
        other.spec.group = "example.org"
        #expect(DefinitionStatus.of(other, among: [first], now: now).acceptedNames.kind == "Widget")
    }

    @Test("in Kubernetes' own groups need an approval")
    func approval() {
        var definition = definition("widgets", "Widget")
        definition.spec.group = "x.k8s.io"
        definition.metadata.annotations = ["api-approved.kubernetes.io": "https://github.com/kubernetes/x/1"]
        let conditions = DefinitionStatus.of(definition, among: [], now: now).conditions
        #expect(conditions.last?.reason == "ApprovedAnnotation")
    }

    private func definition(_ plural: String, _ kind: String, short: [String] = []) -> Definition {
        Definition {
            $0.metadata.name = "\(plural).example.com"
            $0.spec.group = "example.com"
            $0.spec.names.plural = plural
            $0.spec.names.kind = kind
            $0.spec.names.shortNames = short
        }
    }

    private func describe(_ status: ApiextensionsV1.CustomResourceDefinitionStatus) -> [String] {
        status.conditions.map { "\($0.type) \($0.status) \($0.reason)" }
    }
}

@Suite("Definitions")
struct DefinitionTests {
    @Test("come to life, own and are owned, and go with all their objects")
    func life() async throws {
        let api = try await RealAPI()
        let controller = DefinitionController(
            client: api.admin, time: api.time, logger: Logger(label: "test"))
        let running = Task { await controller.run() }
        try await api.withControllers {
            _ = try await api.admin.create(widgets)
            let name = "widgets.example.com"
            try await api.until {
                try await api.find(Definition.self, name)?.status.conditions.isTrue("Established") == true
            }
            try await api.until {
                try await api.find(ApiregistrationV1.APIService.self, "v1.example.com")?
                    .status.conditions.first?.status == "True"
            }
            try await api.ensure("a")
            let type = try #require(try await api.find(Definition.self, name)).type(version: "v1")
            let address = ResourceAddress(type, namespace: "a")
            func widget(_ name: String, ownedBy owner: Message? = nil) -> Message {
                var widget = Message(type)
                widget.objectMeta.name = name
                if let owner {
                    widget.objectMeta.ownerReferences = [
                        MetaV1.OwnerReference {
                            ($0.apiVersion, $0.kind) = ("example.com/v1", "Widget")
                            ($0.name, $0.uid) = (owner.objectMeta.name, owner.objectMeta.uid)
                        }
                    ]
                }
                return widget
            }
            let owner = try await api.admin.create(widget("owner"), at: address, WriteOptions())
            _ = try await api.admin.create(widget("owned", ownedBy: owner), at: address, WriteOptions())
            _ = try await api.admin.create(widget("free"), at: address, WriteOptions())
            _ = try await api.admin.delete(
                ResourceAddress(type, namespace: "a", name: "owner"), DeleteOptions())
            func names() async throws -> [String] {
                try await api.admin.list(address, ListOptions()).items.map { try $0.metadata().name }
            }
            try await api.until { try await names() == ["free"] }
            try await api.admin.delete(CoreV1.Namespace.self, name: "a")
            try await api.until { try await api.find(CoreV1.Namespace.self, "a") == nil }
            #expect(try await names() == [])
            try await api.ensure("b")
            let other = ResourceAddress(type, namespace: "b")
            _ = try await api.admin.create(widget("last"), at: other, WriteOptions())
            try await api.admin.delete(Definition.self, name: name)
            try await api.until { try await api.find(Definition.self, name) == nil }
            try await api.until {
                try await api.find(ApiregistrationV1.APIService.self, "v1.example.com") == nil
            }
        }
        running.cancel()
        await running.value
    }

    private var widgets: Definition {
        Definition {
            $0.metadata.name = "widgets.example.com"
            $0.spec.group = "example.com"
            $0.spec.scope = "Namespaced"
            $0.spec.names.plural = "widgets"
            $0.spec.names.singular = "widget"
            $0.spec.names.kind = "Widget"
            $0.spec.names.listKind = "WidgetList"
            $0.spec.versions = [
                ApiextensionsV1.CustomResourceDefinitionVersion {
                    ($0.name, $0.served, $0.storage) = ("v1", true, true)
                    $0.schema = ApiextensionsV1.CustomResourceValidation {
                        $0.openAPIV3Schema = ApiextensionsV1.JSONSchemaProps { $0.type = "object" }
                    }
                }
            ]
        }
    }
}
