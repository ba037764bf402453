/// The files that describe services, by their names and by the names of what they define.
struct DescriptorIndex: Sendable {
    private(set) var services: [String] = []
    private var byName: [String: [UInt8]] = [:]
    private var bySymbol: [String: [UInt8]] = [:]

    /// - Parameter files: Each a `google.protobuf.FileDescriptorProto`, without imports.
    init(_ files: [[UInt8]]) throws(FieldReader.Failure) {
        for file in files { try add(file) }
        services.sort()
    }

    func file(named name: String) -> [UInt8]? { byName[name] }

    /// Returns the file that defines a service, method, message, field or enum.
    func file(defining symbol: String) -> [UInt8]? {
        var name = symbol[...]
        while true {
            if let file = bySymbol[String(name)] { return file }
            // Methods, fields and nested types are in the file of the outer name.
            guard let dot = name.lastIndex(of: ".") else { return nil }
            name = name[..<dot]
        }
    }

    private mutating func add(_ file: [UInt8]) throws(FieldReader.Failure) {
        var (reader, package, names) = (FieldReader(file), "", [(name: String, isService: Bool)]())
        while let field = try reader.next() {
            switch field.number {
            case 1: byName[try reader.text(field)] = file
            case 2: package = try reader.text(field)
            case 4, 5, 6: names.append((try Self.name(try reader.message(field)), field.number == 6))
            default: break
            }
        }
        for (name, isService) in names {
            bySymbol["\(package).\(name)"] = file
            if isService { services.append("\(package).\(name)") }
        }
    }

    private static func name(_ definition: FieldReader) throws(FieldReader.Failure) -> String {
        var reader = definition
        while let field = try reader.next() { if field.number == 1 { return try reader.text(field) } }
        return ""
    }
}
