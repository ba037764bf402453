import GRPC

// The messages of proto/martlet/bulk/v1/bulk.proto, whose comments describe the fields. They are read and written by
// hand, since a schema and a tree would cost more than the work for an object.

struct Target: Hashable, Sendable {
    var apiVersion = ""
    var resource = ""
    var namespace = ""
    var name = ""
    var subresource = ""

    init() {}

    init(_ message: FieldReader) throws(FieldReader.Failure) {
        var reader = message
        while let field = try reader.next() {
            switch field.number {
            case 1:
                apiVersion = try reader.text(field)
                // As in Kubernetes, the empty name of the core group may be written out.
                if apiVersion == "/v1" { apiVersion = "v1" }
            case 2: resource = try reader.text(field)
            case 3: namespace = try reader.text(field)
            case 4: name = try reader.text(field)
            case 5: subresource = try reader.text(field)
            default: break
            }
        }
    }
}

enum ObjectEncoding: UInt64, Sendable {
    case protobuf = 1
    case json = 2
    case yaml = 3
}

enum View: UInt64, Sendable {
    case metadata = 1
    case none = 2
    case object = 3
}

extension FieldReader {
    /// Returns the value of an enum, `unspecified` for 0.
    ///
    /// - Throws: For a number that this version does not know, since it would be ignored.
    func choice<Choice: RawRepresentable>(
        _ field: Field, unspecified: Choice
    ) throws(Failure) -> Choice where Choice.RawValue == UInt64 {
        let number = try number(field)
        if number == 0 { return unspecified }
        guard let choice = Choice(rawValue: number) else {
            throw Failure("field \(field.number) has the unknown value \(number)")
        }
        return choice
    }
}
