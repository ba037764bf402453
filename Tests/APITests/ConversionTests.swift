@testable import API
import APIErrors
@testable import Registry
import Synchronization
import Testing
import Wire

/// Two versions of one kind. The older one has `length` instead of `size`.
@Suite("Conversion between versions by a webhook")
struct ConversionTests {
    private let new = "/apis/example.com/v1/namespaces/a/widgets"
    private let old = "/apis/example.com/v1beta1/namespaces/a/widgets"

    /// Renames the field, and counts how often it is asked.
    private final class Renaming: ObjectConverter {
        let calls = Mutex(0)

        func convert(
            _ objects: [Message], to type: MessageType, of kind: CustomKind
        ) async throws(APIError) -> [Message] {
            calls.withLock { $0 += 1 }
            return objects.map { object in
                var converted = object.relabeled(as: type)
                guard case .map(var spec)? = converted.content["spec"] else { return converted }
                let names = type.version == "v1" ? ("length", "size") : ("size", "length")
                spec[names.1] = spec[names.0]
                spec[names.0] = nil
                converted.content["spec"] = .map(spec)
                return converted
            }
        }
    }

    private func world() async throws -> (World, Renaming) {
        let (world, converter) = (try await World(), Renaming())
        world.server.registry.converter.use(converter)
        try await world.define(
            others: #"""
                ,{"name":"v1beta1","served":true,"storage":false,"schema":{"openAPIV3Schema":{"type":"object",
                 "properties":{"spec":{"type":"object","properties":{"length":{"type":"integer"}}}}}}}
                """#,
            conversion: #"""
                {"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":
                 {"url":"https://converter.example.com"}}}
                """#)
        return (world, converter)
    }

    @Test("is asked for where a request names another version than the stored one")
    func requests() async throws {
        let (world, converter) = try await world()
        try await world.must(
            .post(new, #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"n"},"spec":{"size":1}}"#))
        #expect(try await world.must(.get("\(new)/n"))["spec.size"] == "1")
        #expect(converter.calls.withLock { $0 } == 0)
        let made = try await world.must(
            .post(
                old,
                #"{"apiVersion":"example.com/v1beta1","kind":"Widget","metadata":{"name":"o"},"spec":{"length":2}}"#))
        #expect(made["spec.length"] == "2" && made["apiVersion"] == "example.com/v1beta1")
        #expect(try await world.must(.get("\(new)/o"))["spec.size"] == "2")
        #expect(try await world.must(.get("\(old)/n"))["spec.length"] == "1")
        let patched = try await world.must(.merge("\(old)/n", #"{"spec":{"length":3}}"#))
        #expect(patched["spec.length"] == "3" && patched["metadata.generation"] == "2")
        #expect(try await world.must(.get("\(new)/n"))["spec.size"] == "3")
    }

    @Test("converts lists and watches, many objects at a time")
    func collections() async throws {
        let (world, converter) = try await world()
        for name in ["a", "b", "c"] {
            try await world.must(
                .post(
                    new,
                    #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"\#(name)"},"spec":{"size":7}}"#
                ))
        }
        #expect(try await world.must(.get(old)).each("spec.length") == ["7", "7", "7"])
        #expect(converter.calls.withLock { $0 } == 1)
        let watch = try await world.ask(.get("\(old)?watch=true&timeoutSeconds=1&resourceVersion=0"))
        #expect(watch.text.split(separator: "\n").count { $0.contains(#""length":7"#) } == 3)
    }

    @Test("that fails is told, and what is stored stays")
    func failure() async throws {
        let world = try await World()
        try await world.define(
            others: #"""
                ,{"name":"v1beta1","served":true,"storage":false,"schema":{"openAPIV3Schema":{"type":"object"}}}
                """#,
            conversion: #"""
                {"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":
                 {"url":"https://converter.example.com"}}}
                """#)
        try await world.must(.post(new, #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"n"}}"#))
        let answer = try await world.ask(.get("\(old)/n"))
        #expect(answer.status == 500 && answer["message"]?.contains("conversion webhook for") == true)
        #expect(try await world.must(.get("\(new)/n"))["metadata.name"] == "n")
    }
}
