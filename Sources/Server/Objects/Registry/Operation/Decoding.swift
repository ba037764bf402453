import APIErrors
import Encodings
import Kubernetes
import Wire

extension Message {
    /// Removes fields that the schema of a custom kind does not have.
    ///
    /// - Returns: The errors of strict validation; empty unless `areReported`.
    mutating func removeUnknownFields(areReported: Bool) throws(SchemaError) -> [DecodingIssue] {
        guard let structure = type.structure else { return [] }
        return try structure.coerce(&content, reportsUnknown: areReported).map(DecodingIssue.unknownField)
    }

    /// Removes fields that the schema of a custom kind does not have.
    ///
    /// - Throws: 400 for malformed metadata of an embedded object.
    mutating func removeUnknownFields(keepsNulls: Bool = false) throws(APIError) {
        guard let structure = type.structure else { return }
        do throws(SchemaError) { _ = try structure.coerce(&content, keepsNulls: keepsNulls) } catch {
            throw .badRequest("\(error)")
        }
    }
}

/// Decodes objects from clients.
package enum Decoding {
    /// Returns the object in a body, which must have type `type`.
    ///
    /// - Parameters:
    ///   - mediaType: A Content-Type without parameters.
    ///   - requiresKind: Whether a custom object must have its kind and apiVersion.
    ///   - warnings: Receives problems that are accepted.
    /// - Throws: 400 with Kubernetes' message, 413, 415.
    static func proposal(
        _ bytes: [UInt8], mediaType: String, type: MessageType,
        validation: WriteParameters.FieldValidation, requiresKind: Bool = false, warnings: Warnings? = nil
    ) throws(APIError) -> Proposal {
        guard let encoding = MediaType(header: mediaType) else { throw .unsupportedMediaType() }
        if type.isCustom, encoding == .protobuf {
            throw .unsupportedMediaType(accepted: ["application/json", "application/yaml"])
        }
        var decoded = try decode(bytes, encoding, type)
        if type.isCustom, requiresKind {
            guard decoded.names.kind else {
                throw .badRequest(
                    "the object provided is unrecognized (must be of type \(type.kind)): Object 'Kind' is missing "
                        + "(\(summary(bytes)))")
            }
            if !decoded.names.apiVersion { decoded.apiVersion = "" }
        }
        if type.isCustom { try fit(&decoded, type, reportsUnknown: validation != .ignore) }
        guard decoded.object.type === type else {
            throw cannotHandle(
                decoded.kind, as: type,
                because:
                    "converting (\(goName(decoded.object.type, isInternal: false))) to "
                    + "(\(goName(type, isInternal: true))): unknown conversion")
        }
        switch validation {
        case _ where decoded.issues.isEmpty: break
        case .ignore: break
        case .warn: for warning in decoded.issues.flatMap(Diagnostic.all) { warnings?.add(warning) }
        case .strict:
            throw cannotHandle(
                decoded.kind, as: type,
                because:
                    "strict decoding error: \(decoded.issues.map(\.text).joined(separator: ", "))")
        }
        return Proposal(decoded.object, sent: decoded.details)
    }

    /// Removes fields that the schema of a custom kind does not have.
    private static func fit(
        _ decoded: inout DecodedObject, _ type: MessageType, reportsUnknown: Bool
    ) throws(APIError) {
        guard decoded.apiVersion == type.apiVersion else {
            throw .badRequest(
                "the API version in the data (\(decoded.apiVersion)) does not match the "
                    + "expected API version (\(type.apiVersion))")
        }
        guard decoded.kind == type.kind else {
            let name = decoded.object.metadata.name
            throw .invalid(
                GroupKind(group: type.group, kind: decoded.kind), name,
                causes: [
                    APIError.Cause(
                        reason: "FieldValueInvalid",
                        message: "Invalid value: \(decoded.kind.quoted): must be \(type.kind)", field: "kind")
                ])
        }
        do throws(SchemaError) {
            decoded.issues += try decoded.object.removeUnknownFields(areReported: reportsUnknown)
        } catch {
            throw cannotHandle(decoded.kind, as: type, because: error.description)
        }
    }

    private static func decode(
        _ bytes: [UInt8], _ encoding: MediaType, _ type: MessageType
    ) throws(APIError) -> DecodedObject {
        do throws(DecodeError) {
            return try ObjectCodec.decode(bytes, encoding, default: type)
        } catch {
            switch error {
            case .unrecognized(let why):
                throw .badRequest(
                    "the object provided is unrecognized (must be of type \(type.kind)): \(why) "
                        + "(\(summary(bytes)))")
            case .unknownKind(let apiVersion, let kind):
                throw cannotHandle(
                    kind, as: type,
                    because:
                        "no kind \"\(kind)\" is registered for version \"\(apiVersion)\" "
                        + "in scheme \"martlet\"")
            case .malformed(let why, _, let kind):
                throw cannotHandle(kind, as: type, because: why)
            case .tooBig: throw .requestEntityTooLarge(bytesMax: InputLimits.objectBytesMax)
            }
        }
    }

    /// Returns the options in a body; `type` is their kind.
    ///
    /// - Throws: 400, 413, 415.
    package static func options(
        _ bytes: [UInt8], mediaType: String, type: MessageType
    ) throws(APIError) -> Message {
        guard let encoding = MediaType(header: mediaType) else { throw .unsupportedMediaType() }
        let decoded = try decode(bytes, encoding, type)
        guard decoded.object.type === type else {
            throw .badRequest(
                "no kind \"\(decoded.kind)\" is registered for version \"\(decoded.apiVersion)\" "
                    + "in scheme \"martlet\"")
        }
        return decoded.object
    }

    private static let summaryBytesMax = 30

    /// The beginning of a body in messages: text if it looks like JSON, else hexadecimal.
    private static func summary(_ bytes: [UInt8]) -> String {
        guard let first = bytes.first else { return "<empty>" }
        let start = bytes.prefix(summaryBytesMax)
        let shown =
            first == UInt8(ascii: "{")
            ? String(decoding: start, as: UTF8.self) : Hexadecimal.encode(start)
        return bytes.count > summaryBytesMax ? shown + " ..." : shown
    }

    private static func cannotHandle(
        _ kind: String, as type: MessageType, because why: String
    ) -> APIError {
        .badRequest("\(kind) in version \"\(type.version)\" cannot be handled as a \(type.kind): \(why)")
    }

    /// The name of a type in Go's messages: `v1.Secret`, or `core.Secret` for the internal version.
    private static func goName(_ type: MessageType, isInternal: Bool) -> String {
        guard isInternal else { return "\(type.version).\(type.kind)" }
        let group = type.group.isEmpty ? "core" : String(type.group.prefix { $0 != "." })
        return "\(group).\(type.kind)"
    }
}
