import Testing
import Wire

@Suite("Objects of custom kinds")
struct CustomObjectTests {
    static let widget: MessageType = {
        let resource = Resource(
            name: "widgets", singular: "widget", shortNames: ["wi"], categories: [],
            isNamespaced: true, verbs: ["get"], subresources: [])
        do {
            return MessageType(
                customKind: "Widget", group: "example.com", version: "v1", resource: resource,
                structure: try StructuralSchema(json: Array(#"{"type":"object"}"#.utf8)))
        } catch {
            preconditionFailure("\(error)")
        }
    }()

    @Test("have metadata that is typed and members that are free-form")
    func reading() throws {
        var object = try read(
            #"""
            {"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"a"},
            "spec":{"size":3,"ratio":0.5,"tags":["x",null,true]},"data":null}
            """#
        ).object
        #expect(object.type === Self.widget && object.type.isCustom)
        #expect(
            object["metadata"]
                == .message(
                    {
                        var metadata = Message(Schema.messageType("kubernetes.meta.v1.ObjectMeta"))
                        metadata["name"] = .string("a")
                        return metadata
                    }()))
        #expect(object.content["data"] == .null)
        guard case .map(let spec)? = object.content["spec"] else { throw Missing() }
        #expect(spec["size"] == .int(3) && spec["ratio"] == .double(0.5))
        #expect(spec["tags"] == .list([.string("x"), .null, .bool(true)]))
        object.content["data"] = nil
        object.content["status"] = .map(ValueMap())
        #expect(
            text(ObjectCodec.encode(object, .json))
                == #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"a"},"#
                + #""spec":{"ratio":0.5,"size":3,"tags":["x",null,true]},"status":{}}"#)
        object.content = ValueMap()
        #expect(object == (try read(#"{"metadata":{"name":"a"}}"#).object))
    }

    @Test(
        "look the same in every encoding, and through the store",
        arguments: [
            #"{}"#, #"{"metadata":{"name":"a"}}"#, #"{"spec":{}}"#, #"{"spec":null,"a":[],"":0}"#,
            #"{"metadata":{"labels":{"b":"c"}},"spec":{"text":"<&> \" \\ \u2028 é","n":-1.5e300}}"#,
            #"{"zone":{"kind":"Pod","apiVersion":"v1","metadata":{"x":1}},"items":[{"a":{"b":[[]]}}]}"#,
        ])
    func encodings(_ json: String) throws {
        var object = try read(json).object
        let stored = ObjectCodec.bytes(object)
        #expect(try ObjectCodec.message(stored, as: Self.widget) == object)
        for media in MediaType.allCases {
            let bytes = ObjectCodec.encode(object, media)
            #expect(try ObjectCodec.decode(bytes, media, default: Self.widget).object == object)
        }
        #expect(try transcoded(object, version: nil) == text(ObjectCodec.encode(object, .json)))
        object.setResourceVersion(12)
        #expect(
            try transcoded(stored, Self.widget, version: 12)
                == text(ObjectCodec.encode(object, .json)))
    }

    @Test("tell of fields that are there twice, and of metadata that nobody knows")
    func strictness() throws {
        let read = try read(
            #"""
            {"spec":{"a":1,"a":2,"b":[{"c":1,"c":1}]},"metadata":{"nam":1,"name":"a","name":"b"},
            "status":1,"status":2}
            """#)
        #expect(
            read.issues.map(\.text) == [
                #"unknown field "metadata.nam""#, #"duplicate field "metadata.name""#,
                #"duplicate field "status""#, #"duplicate field "spec.b[0].c""#,
                #"duplicate field "spec.a""#,
            ])
        #expect(read.object.content["status"] == .int(2))
    }

    @Test(
        "are refused where they are no objects",
        arguments: [
            (
                #"{"metadata":[]}"#,
                "json: cannot unmarshal array into Go struct field Widget.metadata of "
                    + "type v1.ObjectMeta"
            ),
            (
                #"{"spec":{"a":}}"#,
                "couldn't get version/kind; json parse error: invalid character '}' "
                    + "looking for beginning of value"
            ),
        ])
    func refused(_ json: String, _ message: String) {
        #expect(
            performing: { try read(json) },
            throws: { error in
                switch error as? DecodeError {
                case .malformed(let text, _, _)?, .unrecognized(let text)?: text == message
                default: false
                }
            })
    }

    @Test("a field that the store has twice takes the way through the tree")
    func repeated() throws {
        let a = ObjectCodec.bytes(try read(#"{"metadata":{"name":"a"},"spec":1}"#).object)
        let b = ObjectCodec.bytes(try read(#"{"metadata":{"uid":"u"},"spec":2}"#).object)
        #expect(
            try transcoded(a + b, Self.widget, version: nil)
                == #"{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"a","uid":"u"},"#
                + #""spec":2}"#)
    }

    @Test("damaged bytes of the store throw")
    func damaged() throws {
        let bytes = ObjectCodec.bytes(try read(#"{"metadata":{"name":"a"},"spec":{"a":[1]}}"#).object)
        var readable = 0
        for length in 1..<bytes.count {
            let part = Array(bytes[..<length])
            do {
                _ = try ObjectCodec.message(part, as: Self.widget)
                _ = try transcoded(part, Self.widget, version: nil)
                readable += 1
            } catch { #expect(error is ProtobufError) }
        }
        #expect(readable == 3, "behind the metadata, the content and the version")
    }

    @Test("say in which form they are stored")
    func form() throws {
        let bytes = ObjectCodec.bytes(try read(#"{"spec":1}"#).object)
        let form = try bytes.withRawSpan { try StoredForm(of: $0) }
        #expect(form == StoredForm(version: "v1", schema: Self.widget.schemaFingerprint))
        #expect(
            try ObjectCodec.parts(at: [2], of: bytes).map { text(Array(bytes[$0])) }
                == [#"{"spec":1}"#])
    }

    @Test("are patched by their members")
    func patched() throws {
        let object = try read(#"{"metadata":{"name":"a"},"spec":{"a":1,"b":2}}"#).object
        var issues: [String] = []
        let merge = try ObjectPatch(.merge, Array(#"{"spec":{"a":null,"c":3}}"#.utf8), issues: &issues)
        let patched = try merge.apply(to: object).object
        #expect(text(ObjectCodec.encode(patched, .json)).hasSuffix(#""spec":{"b":2,"c":3}}"#))
    }

    private struct Missing: Error {}

    private func read(_ json: String) throws -> DecodedObject {
        try ObjectCodec.decode(Array(json.utf8), .json, default: Self.widget)
    }
}
