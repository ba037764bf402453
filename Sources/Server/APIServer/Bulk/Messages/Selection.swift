import GRPC

/// Objects of one resource.
struct Selection: Sendable {
    var target = Target()
    /// Empty for all.
    var names: [String] = []
    var labelSelector = ""
    var fieldSelector = ""

    init(_ message: FieldReader) throws(FieldReader.Failure) {
        var reader = message
        while let field = try reader.next() {
            switch field.number {
            case 1: target = try Target(try reader.message(field))
            case 2 where names.count <= SelectedResource.countMax: names.append(try reader.text(field))
            case 3: labelSelector = try reader.text(field)
            case 4: fieldSelector = try reader.text(field)
            default: break
            }
        }
    }
}

/// A `ReadRequest` or a `FollowRequest`, which have the same fields.
struct SelectionRequest: Sendable {
    var selections: [Selection] = []
    var encoding = ObjectEncoding.protobuf
    var view = View.metadata
    var resourceVersion = ""

    init(_ bytes: [UInt8]) throws(FieldReader.Failure) {
        var reader = FieldReader(bytes)
        var count: Int = 0
        while let field = try reader.next() {
            switch field.number {
            // One more than the limit is enough to reject the request.
            case 1 where count <= SelectedResource.countMax:
                let selection = try Selection(try reader.message(field))
                count += max(1, selection.names.count)
                selections.append(selection)
            case 2: encoding = try reader.choice(field, unspecified: .protobuf)
            case 3: view = try reader.choice(field, unspecified: .metadata)
            case 4: resourceVersion = try reader.text(field)
            default: break
            }
        }
    }
}

/// The kind of a change, with the numbers of `Change.Kind`.
enum ChangeKind: UInt64, Sendable {
    case added = 1
    case modified = 2
    case deleted = 3
}
