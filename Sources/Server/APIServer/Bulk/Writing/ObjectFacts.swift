import APIErrors
import Wire

/// The form of an object's bytes.
enum ObjectForm {
    case json, yaml
    /// Kubernetes protobuf in an envelope that names the kind.
    case envelope
    /// Kubernetes protobuf without an envelope.
    case plain

    /// A protobuf object can't begin with a brace, so objects without a protobuf form can be JSON in every batch.
    init(of object: [UInt8], in encoding: ObjectEncoding) {
        if object.first == UInt8(ascii: "{") {
            self = .json
        } else {
            self =
                switch encoding {
                case .json: .json
                case .yaml: .yaml
                case .protobuf: object.starts(with: Self.envelopeStart) ? .envelope : .plain
                }
        }
    }

    private static let envelopeStart = Array("k8s\0".utf8)

    var mediaType: MediaType {
        switch self {
        case .json: .json
        case .yaml: .yaml
        case .envelope, .plain: .protobuf
        }
    }
}

/// What an object says about itself. Empty where it says nothing.
struct ObjectFacts: Equatable, Sendable {
    var apiVersion = ""
    var kind = ""
    var namespace = ""
    var name = ""

    /// Reads an object's kind and names, and nothing else. Its sender is not authorized yet.
    ///
    /// - Throws: 400 for bytes that are not an object.
    init(of object: [UInt8], _ form: ObjectForm) throws(APIError) {
        switch form {
        case .json: try readJSON(object)
        case .yaml:
            let document: YAMLAsJSON
            do throws(YAMLError) {
                document = try object.withRawSpan { (span) throws(YAMLError) in try YAMLAsJSON.identity(of: span) }
            } catch { throw .badRequest("the object is not valid YAML: \(error)") }
            try readJSON(document.json)
        case .envelope, .plain:
            do throws(ProtobufError) {
                try object.withRawSpan { (span) throws(ProtobufError) in
                    guard form == .envelope else { return try readMetadata(of: span) }
                    let envelope = try Envelope(span)
                    (apiVersion, kind) = (envelope.apiVersion, envelope.kind)
                    try readMetadata(of: span.extracting(envelope.raw))
                }
            } catch { throw .badRequest("the object is not valid: \(error)") }
        }
    }

    /// The numbers of `metadata` in every kind, and of the names in it.
    private mutating func readMetadata(of object: RawSpan) throws(ProtobufError) {
        name = try ObjectCodec.text(at: [1, 1], of: object) ?? ""
        namespace = try ObjectCodec.text(at: [1, 3], of: object) ?? ""
    }

    private mutating func readJSON(_ json: [UInt8]) throws(APIError) {
        do throws(JSONError) {
            let found = try json.withRawSpan { (span) throws(JSONError) in try JSONIdentity(span) }
            (apiVersion, kind) = (found.apiVersion, found.kind)
            (name, namespace) = (found.name, found.namespace)
        } catch { throw .badRequest("the object is not valid JSON: \(error)") }
    }
}
