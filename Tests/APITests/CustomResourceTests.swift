import API
import APIClient
import Authentication
import InProcess
import Kubernetes
import Registry
import Testing
import Wire

@Suite("Objects of custom kinds")
struct CustomResourceTests {
    private let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
    private let widgets = "/apis/example.com/v1/namespaces/a/widgets"

    @Test("are created, changed, listed and deleted")
    func life() async throws {
        let world = try await World()
        try await world.define()
        let made = try await world.must(.post(widgets, widget("w", #"{"size":2,"odd":1}"#)))
        #expect(made["apiVersion"] == "example.com/v1" && made["kind"] == "Widget")
        #expect(made["metadata.generation"] == "1" && made["metadata.namespace"] == "a")
        #expect(made["spec.size"] == "2" && made["spec.odd"] == nil, "what the schema lacks is dropped")
        #expect(made["spec.color"] == "red", "a default is filled in")
        let changed = try await world.must(.merge("\(widgets)/w", #"{"spec":{"size":3}}"#))
        #expect(changed["metadata.generation"] == "2" && changed["spec.size"] == "3")
        let odd = try await world.must(.merge("\(widgets)/w", #"{"spec":{"odd":3}}"#))
        #expect(odd["spec.odd"] == nil && odd["metadata.generation"] == "2")
        #expect(odd.warnings.first?.contains(#"unknown field \"spec.odd\""#) == true)
        let list = try await world.must(.get("/apis/example.com/v1/widgets"))
        #expect(list["kind"] == "WidgetList" && list.each("kind") == ["Widget"])
        #expect(try await world.must(.delete("\(widgets)/w"))["kind"] == "Status")
        #expect(try await world.ask(.get("\(widgets)/w")).status == 404)
        #expect(
            try await world.ask(.get(widgets).with("accept", "application/yaml")).text
                .contains("kind: WidgetList"))
    }

    @Test("are refused where the address, the version or the kind is another one")
    func refusals() async throws {
        let world = try await World()
        #expect(try await world.ask(.get(widgets)).status == 404)
        try await world.define()
        let other = #"{"apiVersion":"example.com/v9","kind":"Widget","metadata":{"name":"w"}}"#
        #expect(
            try await world.ask(.post(widgets, other))["message"] == "the API version in the data "
                + "(example.com/v9) does not match the expected API version (example.com/v1)")
        let kind = #"{"apiVersion":"example.com/v1","kind":"Gadget","metadata":{"name":"w"}}"#
        #expect(
            try await world.ask(.post(widgets, kind))["message"] == #"Gadget.example.com "w" is "#
                + #"invalid: kind: Invalid value: "Gadget": must be Widget"#)
        try await world.must(.post(widgets, widget("w")))
        #expect(try await world.ask(.put("\(widgets)/w", widget("w"))).status == 422, "it names no version")
        #expect(
            try await world.ask(.get("\(widgets)/w/scale"))["message"]
                == #"widgets.example.com "w" not found"#)
        let patch = Call.merge("\(widgets)/w", "{}")
            .with("content-type", "application/strategic-merge-patch+json")
        #expect(try await world.ask(patch).status == 415)
        let protobuf = "application/vnd.kubernetes.protobuf"
        #expect(try await world.ask(.get("\(widgets)/w").with("accept", protobuf)).status == 406)
        let missing = "/apis/example.com/v1/namespaces/none/widgets"
        #expect(try await world.ask(.post(missing, widget("w"))).status == 404)
        let strict = try await world.ask(.post("\(widgets)?fieldValidation=Strict", widget("x", #"{"odd":1}"#)))
        #expect(
            strict["message"] == #"Widget in version "v1" cannot be handled as a Widget: strict "#
                + #"decoding error: unknown field "spec.odd""#)
    }

    @Test("have a status and a scale of their own")
    func subresources() async throws {
        let world = try await World()
        try await world.define(
            subresources: #"""
                {"status":{},"scale":{"specReplicasPath":".spec.size","statusReplicasPath":".status.size"}}
                """#)
        let made = try await world.must(
            .post(
                widgets,
                #"""
                {"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"},
                 "spec":{"size":2},"status":{"size":9}}
                """#))
        #expect(made["status"] == nil)
        let status = try await world.must(
            .merge(
                "\(widgets)/w/status", #"{"spec":{"size":5},"status":{"size":1}}"#))
        #expect(status["spec.size"] == "2" && status["status.size"] == "1")
        #expect(status["metadata.generation"] == "1")
        let scale = try await world.must(.merge("\(widgets)/w/scale", #"{"spec":{"replicas":4}}"#))
        #expect(scale["kind"] == "Scale" && scale["spec.replicas"] == "4" && scale["status.replicas"] == "1")
        #expect(try await world.must(.get("\(widgets)/w"))["spec.size"] == "4")
    }

    @Test("are seen in every version, each with its own schema")
    func versions() async throws {
        let world = try await World()
        try await world.define(
            others: #"""
                ,{"name":"v1beta1","served":true,"storage":false,"deprecated":true,"schema":{"openAPIV3Schema":
                 {"type":"object","properties":{"spec":{"type":"object","properties":{"size":{"type":"integer"},
                 "old":{"type":"string"}}}}}}}
                """#)
        let old = "/apis/example.com/v1beta1/namespaces/a/widgets"
        let made = try await world.must(
            .post(
                old,
                #"{"apiVersion":"example.com/v1beta1","kind":"Widget","metadata":{"name":"w"},"spec":{"size":1,"old":"x"}}"#
            ))
        #expect(made["apiVersion"] == "example.com/v1beta1" && made["spec.old"] == nil)
        #expect(
            made.warnings.first?.contains(
                "example.com/v1beta1 Widget is deprecated; use example.com/v1 Widget") == true)
        let new = try await world.must(.get("\(widgets)/w"))
        #expect(new["apiVersion"] == "example.com/v1" && new["spec.color"] == "red")
        #expect(try await world.must(.get(old))["items.0.spec.color"] == nil)
        let group = try await world.must(.get("/apis/example.com"))
        #expect(group["preferredVersion.version"] == "v1" && group.count("versions") == 2)
    }

    @Test("are read as they were stored when another version becomes the stored one")
    func storageVersion() async throws {
        let world = try await World()
        let old = #"""
            ,{"name":"v1beta1","served":true,"storage":false,"schema":{"openAPIV3Schema":
             {"type":"object","x-kubernetes-preserve-unknown-fields":true}}}
            """#
        try await world.define(others: old)
        try await world.must(.post(widgets, widget("w", #"{"size":1}"#)))
        let path = "\(definitions)/widgets.example.com"
        let changed = try await world.must(.get(path)).text
            .replacing(#""storage":true"#, with: #""storage":null"#)
            .replacing(#""storage":false"#, with: #""storage":true"#)
            .replacing(#""storage":null"#, with: #""storage":false"#)
        try await world.must(.put(path, changed))
        #expect(try await world.must(.get("\(widgets)/w"))["spec.size"] == "1")
        try await world.must(.merge("\(widgets)/w", #"{"spec":{"size":2}}"#))
        let beta = "/apis/example.com/v1beta1/namespaces/a/widgets/w"
        #expect(try await world.must(.get(beta))["spec.size"] == "2")
    }

    @Test("are selected by the fields that the definition names")
    func selection() async throws {
        let world = try await World()
        try await world.define()
        for (name, color) in [("a", "red"), ("b", "blue")] {
            try await world.must(.post(widgets, widget(name, #"{"color":"\#(color)"}"#)))
        }
        let blue = try await world.must(.get("\(widgets)?fieldSelector=spec.color%3Dblue"))
        #expect(blue.each("metadata.name") == ["b"])
        #expect(
            try await world.ask(.get("\(widgets)?fieldSelector=spec.size%3D1"))["message"]
                == "field label not supported: spec.size")
    }

    @Test("get new defaults when the definition changes, and their watches end")
    func changes() async throws {
        let world = try await World()
        try await world.define()
        try await world.must(.post(widgets, widget("w")))
        let client = InProcessClient(server: world.server, as: .system)
        let type = MessageType(
            customKind: "Widget", group: "example.com", version: "v1",
            resource: Resource(
                name: "widgets", singular: "widget", shortNames: [], categories: [], isNamespaced: true,
                verbs: [], subresources: []))
        let watch = try await client.watch(ResourceAddress(type), WatchOptions())
        guard case .added(let object)? = await watch.next() else { throw WorldError(what: "no event") }
        #expect(try object.metadata().name == "w")
        let definition = try await world.must(.get("\(definitions)/widgets.example.com"))
        let changed = definition.text.replacing(#""default":3"#, with: #""default":7"#)
        try await world.must(.put("\(definitions)/widgets.example.com", changed))
        #expect(await watch.next() == nil)
        #expect(try await world.must(.get("\(widgets)/w"))["spec.size"] == "3", "it was stored so")
        try await world.must(.post(widgets, widget("x")))
        #expect(try await world.must(.get("\(widgets)/x"))["spec.size"] == "7")
    }

    @Test("are known to a member that starts later, and to others at once")
    func members() async throws {
        let world = try await World()
        let running = try world.anotherServer()
        try await world.define()
        try await world.must(.post(widgets, widget("w")))
        let starting = try world.anotherServer()
        for server in [running, starting] {
            #expect(try await world.ask(.get("\(widgets)/w"), of: server)["spec.size"] == "3")
            server.stop()
        }
    }

    @Test("stay while their definition is being deleted, and no new ones come")
    func deletion() async throws {
        let world = try await World()
        try await world.define()
        try await world.must(.post(widgets, widget("w")))
        let marked = try await world.must(.delete("\(definitions)/widgets.example.com"))
        #expect(marked["metadata.finalizers.0"] == "customresourcecleanup.apiextensions.k8s.io")
        #expect(marked["metadata.generation"] == "1")
        #expect(
            try await world.ask(.post(widgets, widget("x")))["message"] == #"widgets.example.com "x" is "#
                + "forbidden: create not allowed while custom resource definition is terminating")
        #expect(try await world.ask(.get("\(widgets)/w")).status == 200)
        try await world.must(.merge("\(definitions)/widgets.example.com", #"{"metadata":{"finalizers":[]}}"#))
        #expect(try await world.ask(.get(widgets)).status == 404)
    }

    @Test("of a group that is built in do not hide what is built in")
    func builtInGroup() async throws {
        let world = try await World()
        try await world.define(
            group: "networking.k8s.io",
            annotations: #"""
                {"api-approved.kubernetes.io":"unapproved, a test"}
                """#)
        #expect(try await world.ask(.get("/apis/networking.k8s.io/v1/ingresses")).status == 200)
        #expect(try await world.ask(.get("/apis/networking.k8s.io/v1/widgets")).status == 404)
    }

    private func widget(_ name: String, _ spec: String = "{}") -> String {
        #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"\#(name)"},"spec":\#(spec)}"#
    }
}

extension World {
    /// Defines widgets and says that they are established, which a controller does otherwise.
    func define(
        group: String = "example.com", annotations: String = "{}", subresources: String = "{}",
        others: String = "", conversion: String = #"{"strategy":"None"}"#
    ) async throws {
        let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
        let names = #"{"plural":"widgets","singular":"widget","kind":"Widget","listKind":"WidgetList"}"#
        let made = try await must(
            .post(
                path,
                #"""
                {"metadata":{"name":"widgets.\#(group)","annotations":\#(annotations)},"spec":{"group":"\#(group)",
                "scope":"Namespaced","names":\#(names),"conversion":\#(conversion),"versions":[{"name":"v1","served":true,"storage":true,
                "subresources":\#(subresources),"selectableFields":[{"jsonPath":".spec.color"}],
                "schema":{"openAPIV3Schema":{"type":"object","properties":{"spec":{"type":"object","default":{},
                "properties":{"size":{"type":"integer","default":3},"color":{"type":"string","default":"red"}}},
                "status":{"type":"object","properties":{"size":{"type":"integer"}}}}}}}\#(others)]}}
                """#))
        let version = made["metadata.resourceVersion"] ?? ""
        try await must(
            .merge(
                "\(path)/widgets.\(group)/status",
                #"""
                {"metadata":{"resourceVersion":"\#(version)"},"status":{"acceptedNames":\#(names),
                "conditions":[{"type":"NamesAccepted","status":"True","reason":"NoConflicts"},
                {"type":"Established","status":"True","reason":"InitialNamesAccepted"}]}}
                """#))
    }
}
