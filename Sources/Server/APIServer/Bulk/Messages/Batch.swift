import GRPC

struct Batch: Sendable {
    var id: UInt64 = 0
    /// Has no more than a batch may have.
    var operations: [BulkOperation] = []
    var operationCount: Int = 0
    var defaults = Target()
    var encoding = ObjectEncoding.protobuf
    var view = View.metadata
    var isAtomic = false
    var waitsForAllBefore = false
    var fieldManager = ""
    var fieldValidation = ""
    var isDryRun = false
    /// Empty if the operations belong to no run.
    var runID = ""
    var isRunTemporary = false
    var deliveryID = ""

    var sharedTexts: [String] {
        [
            defaults.apiVersion, defaults.resource, defaults.namespace, defaults.subresource, fieldManager,
            fieldValidation, runID, deliveryID,
        ]
    }

    init() {}

    init(_ bytes: [UInt8]) throws(FieldReader.Failure) {
        var reader = FieldReader(bytes)
        while let field = try reader.next() {
            switch field.number {
            case 1: id = try reader.number(field)
            case 2:
                operationCount += 1
                guard operationCount <= BulkService.batchOperationsMax else { break }
                operations.append(try BulkOperation(try reader.message(field)))
            case 3: defaults = try Target(try reader.message(field))
            case 4: encoding = try reader.choice(field, unspecified: .protobuf)
            case 5: view = try reader.choice(field, unspecified: .metadata)
            case 6: isAtomic = try reader.flag(field)
            case 7: waitsForAllBefore = try reader.flag(field)
            case 8: fieldManager = try reader.text(field)
            case 9: fieldValidation = try reader.text(field)
            case 10: isDryRun = try reader.flag(field)
            case 11: runID = try reader.text(field)
            case 12: isRunTemporary = try reader.flag(field)
            case 13: deliveryID = try reader.text(field)
            default: break
            }
        }
    }
}

struct BulkOperation: Sendable {
    enum Action: Sendable {
        case create(object: [UInt8], requestID: String)
        case update(object: [UInt8])
        case patch(PatchType, [UInt8])
        case apply(object: [UInt8], isForced: Bool)
        case delete(Deletion)
    }

    enum PatchType: UInt64, Sendable {
        case merge = 1
        case json = 2
        case strategic = 3
    }

    struct Deletion: Equatable, Sendable {
        var uid = ""
        var resourceVersion = ""
        var propagationPolicy = ""
        var gracePeriodSeconds: Int64?
    }

    var id: UInt64 = 0
    var target = Target()
    /// Nil if the client gave none, or one that this version does not know.
    var action: Action?

    init(id: UInt64 = 0, target: Target = Target(), _ action: Action?) {
        (self.id, self.target, self.action) = (id, target, action)
    }

    init(_ message: FieldReader) throws(FieldReader.Failure) {
        var reader = message
        while let field = try reader.next() {
            switch field.number {
            case 1: id = try reader.number(field)
            case 2: target = try Target(try reader.message(field))
            case 10: action = try .create(try reader.message(field))
            case 11: action = .update(object: try Self.fields(try reader.message(field)).bytes)
            case 12: action = try .patch(try reader.message(field))
            case 13:
                let (object, isForced) = try Self.fields(try reader.message(field))
                action = .apply(object: object, isForced: isForced)
            case 14: action = .delete(try Deletion(try reader.message(field)))
            default: break
            }
        }
    }

    /// Reads bytes in field 1 and a flag in field 2.
    private static func fields(
        _ message: FieldReader
    ) throws(FieldReader.Failure) -> (bytes: [UInt8], flag: Bool) {
        var (reader, bytes, flag) = (message, [UInt8](), false)
        while let field = try reader.next() {
            switch field.number {
            case 1: bytes = try reader.array(field)
            case 2: flag = try reader.flag(field)
            default: break
            }
        }
        return (bytes, flag)
    }
}

extension BulkOperation.Action {
    fileprivate static func create(_ message: FieldReader) throws(FieldReader.Failure) -> Self {
        var (reader, object, requestID) = (message, [UInt8](), "")
        while let field = try reader.next() {
            switch field.number {
            case 1: object = try reader.array(field)
            case 2: requestID = try reader.text(field)
            default: break
            }
        }
        return .create(object: object, requestID: requestID)
    }

    fileprivate static func patch(_ message: FieldReader) throws(FieldReader.Failure) -> Self {
        var (reader, type, patch) = (message, BulkOperation.PatchType.merge, [UInt8]())
        while let field = try reader.next() {
            switch field.number {
            case 1: type = try reader.choice(field, unspecified: .merge)
            case 2: patch = try reader.array(field)
            default: break
            }
        }
        return .patch(type, patch)
    }
}

extension BulkOperation.Deletion {
    fileprivate init(_ message: FieldReader) throws(FieldReader.Failure) {
        self.init()
        var reader = message
        while let field = try reader.next() {
            switch field.number {
            case 1: uid = try reader.text(field)
            case 2: resourceVersion = try reader.text(field)
            case 3: propagationPolicy = try reader.text(field)
            case 4: gracePeriodSeconds = Int64(bitPattern: try reader.number(field))
            default: break
            }
        }
    }
}
