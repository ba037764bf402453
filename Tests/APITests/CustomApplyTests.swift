import API
import Registry
import Testing

@Suite("Server-side apply of custom kinds")
struct CustomApplyTests {
    private let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"

    /// Racks in `v1`, which is stored and says `size`, and `v2`, which says `width`.
    private func define(in world: World, conversion: String = #"{"strategy":"None"}"#) async throws {
        let names = #"{"plural":"racks","singular":"rack","kind":"Rack","listKind":"RackList"}"#
        let versions = [("v1", "size"), ("v2", "width")].map { version, field in
            #"""
            {"name":"\#(version)","served":true,"storage":\#(version == "v1"),"subresources":{"status":{},
              "scale":{"specReplicasPath":".spec.\#(field)","statusReplicasPath":".status.there"}},
             "schema":{"openAPIV3Schema":{"type":"object","properties":{
              "status":{"type":"object","properties":{"there":{"type":"integer"}}},
              "spec":{"type":"object","properties":{"\#(field)":{"type":"integer"},"color":{"type":"string"},
               "tags":{"type":"array","items":{"type":"string"},"x-kubernetes-list-type":"set"},
               "lines":{"type":"array","items":{"type":"string"}},"free":{"x-kubernetes-preserve-unknown-fields":true},
               "parts":{"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["id"],
                "items":{"type":"object","required":["id"],"properties":{
                 "id":{"type":"integer"},"note":{"type":"string"}}}}}}}}}}
            """#
        }.joined(separator: ",")
        let made = try await world.must(
            .post(
                definitions,
                #"""
                {"metadata":{"name":"racks.example.com"},"spec":{"group":"example.com","scope":"Namespaced",
                 "names":\#(names),"conversion":\#(conversion),"versions":[\#(versions)]}}
                """#))
        try await world.must(
            .merge(
                "\(definitions)/racks.example.com/status",
                #"""
                {"metadata":{"resourceVersion":"\#(made["metadata.resourceVersion"] ?? "")"},
                 "status":{"acceptedNames":\#(names),"conditions":[
                 {"type":"NamesAccepted","status":"True","reason":"NoConflicts"},
                 {"type":"Established","status":"True","reason":"InitialNamesAccepted"}]}}
                """#))
    }

    private func path(_ version: String = "v1") -> String { "/apis/example.com/\(version)/namespaces/a/racks/r" }

    private func rack(_ spec: String, _ version: String = "v1") -> String {
        "{apiVersion: example.com/\(version), kind: Rack, metadata: {name: r}, spec: \(spec)}"
    }

    @Test("knows the owners of a list that its schema has made atomic since")
    func atomicSince() async throws {
        let world = try await World()
        try await define(in: world)
        try await world.must(.apply(path(), rack("{parts: [{id: 1, note: a}]}"), by: "one"))
        let definition = try await world.must(.get("\(definitions)/racks.example.com"))
        let atomic = definition.text.replacing(
            #""x-kubernetes-list-map-keys":["id"],"x-kubernetes-list-type":"map""#,
            with: #""x-kubernetes-list-type":"atomic""#)
        #expect(atomic != definition.text)
        try await world.must(.put("\(definitions)/racks.example.com", atomic))
        let refused = try await world.ask(.apply(path(), rack("{parts: [{id: 2}]}"), by: "two"))
        #expect(refused.status == 409 && refused["details.causes.0.field"] == ".spec.parts")
        #expect(refused["details.causes.0.message"]?.contains("\"one\"") == true)
    }

    @Test("fails while a manager has a removed version, until another write drops the managed fields")
    func removedVersion() async throws {
        let world = try await World()
        try await define(in: world)
        try await world.must(.apply(path("v2"), rack("{color: red}", "v2"), by: "one"))
        try await world.must(
            .merge("\(definitions)/racks.example.com", #"[{"op":"remove","path":"/spec/versions/1"}]"#)
                .with("content-type", "application/json-patch+json"))
        for manager in ["one", "two"] {
            let refused = try await world.ask(.apply(path(), rack("{color: red}"), by: manager))
            #expect(refused.status == 500)
            #expect(refused["message"] == "request to convert CR to an invalid group/version: example.com/v2")
        }
        #expect(try await world.must(.merge(path(), #"{"spec":{"size":1}}"#))["metadata.managedFields"] == nil)
        try await world.must(.apply(path(), rack("{color: red}"), by: "one"))
    }

    @Test("rejects a null that other writes drop, unless the field has no type")
    func nulls() async throws {
        let world = try await World()
        try await define(in: world)
        for _ in ["new", "existing"] {
            let refused = try await world.ask(.apply(path(), rack("{color: null}"), by: "one"))
            #expect(refused.status == 422 && refused["details.causes.0.field"] == "spec.color")
            let made = try await world.must(.apply(path(), rack("{color: red, free: null}"), by: "one"))
            #expect(!made.text.contains(#""free":null"#))
        }
        #expect(try await world.must(.merge(path(), #"{"spec":{"color":null}}"#))["spec.color"] == nil)
    }

    @Test("sets the replicas of a Scale at the definition's path")
    func appliedScale() async throws {
        let world = try await World()
        try await define(in: world)
        try await world.must(.apply(path(), rack("{color: red}"), by: "one"))
        let scale = "{apiVersion: autoscaling/v1, kind: Scale, metadata: {name: r}, spec: {replicas: 3}}"
        #expect(try await world.must(.apply("\(path())/scale", scale, by: "two"))["spec.replicas"] == "3")
        #expect(try await world.must(.get(path()))["spec.size"] == "3")
    }

    @Test("merges lists by their keys, sets by value, and replaces other lists")
    func lists() async throws {
        let world = try await World()
        try await define(in: world)
        try await world.must(
            .apply(
                path(), rack("{parts: [{id: 1, note: a}, {id: 2}], tags: [x, z], lines: [a]}"), by: "one"))
        let both = try await world.must(
            .apply(
                path(), rack("{parts: [{id: 3, note: c}, {id: 1}], tags: [w]}"), by: "two"))
        #expect(both.each("id", in: "spec.parts").sorted() == ["1", "2", "3"])
        #expect(both.count("spec.tags") == 3)
        let refused = try await world.ask(.apply(path(), rack("{parts: [{id: 1, note: b}], lines: [b]}"), by: "two"))
        #expect(
            refused["message"] == "Apply failed with 2 conflicts: conflicts with \"one\":\n"
                + "- .spec.lines\n- .spec.parts[id=1].note")
        let less = try await world.must(.apply(path(), rack("{lines: [a]}"), by: "one"))
        #expect(less.each("id", in: "spec.parts").sorted() == ["1", "3"])
        #expect(less.each("note", in: "spec.parts") == ["c"])
        #expect(less.count("spec.tags") == 1)
    }

    @Test("who sets the scale owns the replicas, without a time")
    func scale() async throws {
        let world = try await World()
        try await define(in: world)
        try await world.must(.apply(path(), rack("{size: 1, color: red}"), by: "one"))
        try await world.must(.merge("\(path())/scale?fieldManager=scaler", #"{"spec":{"replicas":2}}"#))
        try await world.must(.merge("\(path())/status?fieldManager=worker", #"{"status":{"there":1}}"#))
        let rack = try await world.must(.get(path()))
        #expect(rack.each("manager", in: "metadata.managedFields") == ["one", "scaler", "worker"])
        #expect(rack["metadata.managedFields.0.fieldsV1.f:spec.f:color"] != nil)
        #expect(rack["metadata.managedFields.0.fieldsV1.f:spec.f:size"] == nil)
        #expect(rack["metadata.managedFields.1.subresource"] == "scale")
        #expect(rack["metadata.managedFields.1.fieldsV1.f:spec.f:size"] != nil)
        #expect(rack["metadata.managedFields.1.time"] == nil)
        #expect(rack["metadata.managedFields.2.subresource"] == "status")
    }

    @Test("keeps the owners of fields that another version has too")
    func versions() async throws {
        let world = try await World()
        try await define(in: world)
        try await world.must(.apply(path(), rack("{color: red, tags: [x]}"), by: "one"))
        let refused = try await world.ask(.apply(path("v2"), rack("{color: blue}", "v2"), by: "two"))
        #expect(refused["message"] == #"Apply failed with 1 conflict: conflict with "one": .spec.color"#)
        let unknown = try await world.ask(.apply(path("v2"), rack("{width: 1}", "v2"), by: "two"))
        #expect(unknown["message"] == "failed to convert new object: .spec.width: field not declared in schema")
        let shared = try await world.must(.apply(path("v2"), rack("{color: red}", "v2"), by: "two"))
        // An apply that changes no value has no time, so its entry comes first.
        #expect(shared.each("apiVersion", in: "metadata.managedFields") == ["example.com/v2", "example.com/v1"])
        // Who applies goes on in another version, with one entry.
        let moved = try await world.must(.apply(path("v2"), rack("{tags: [x]}", "v2"), by: "one"))
        #expect(moved["spec.color"] == "red")
        #expect(moved.each("apiVersion", in: "metadata.managedFields") == ["example.com/v2", "example.com/v2"])
    }

    @Test("finds the owners of fields that a webhook converts")
    func conversion() async throws {
        let webhooks = FakeWebhooks { (review) throws(WebhookFailure) in
            let version = review["desiredAPIVersion"] ?? ""
            let size = review["objects.0.spec.size"] ?? review["objects.0.spec.width"] ?? "0"
            return review.answer(
                #"""
                {"apiVersion":"apiextensions.k8s.io/v1","kind":"ConversionReview","response":{
                 "uid":"\#(review["uid"] ?? "")","result":{"status":"Success"},"convertedObjects":[
                 {"apiVersion":"\#(version)","kind":"Rack","metadata":{"name":"r","namespace":"a",
                  "uid":"\#(review["objects.0.metadata.uid"] ?? "")"},
                  "spec":{"\#(version == "example.com/v1" ? "size" : "width")":\#(size)}}]}}
                """#)
        }
        let world = try await webhooks.world()
        try await define(
            in: world,
            conversion: #"""
                {"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],
                 "clientConfig":{"url":"https://hooks/convert"}}}
                """#)
        try await world.must(.apply(path(), rack("{size: 1}"), by: "one"))
        let refused = try await world.ask(.apply(path("v2"), rack("{width: 2}", "v2"), by: "two"))
        #expect(refused["message"] == #"Apply failed with 1 conflict: conflict with "one": .spec.size"#)
        let forced = try await world.must(.apply(path("v2"), rack("{width: 2}", "v2"), by: "two", "&force=true"))
        #expect(forced["spec.width"] == "2" && forced.each("manager", in: "metadata.managedFields") == ["two"])
        let changed = try await world.must(.merge("\(path())?fieldManager=editor", #"{"spec":{"size":3}}"#))
        #expect(changed["spec.size"] == "3" && changed.each("manager", in: "metadata.managedFields") == ["editor"])
    }
}
