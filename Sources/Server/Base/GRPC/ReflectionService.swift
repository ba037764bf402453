extension GRPCService {
    /// The services that describe others to tools such as grpcurl: two versions of one protocol.
    ///
    /// - Parameter descriptors: Of the files of all services except health: `google.protobuf.FileDescriptorProto`.
    /// - Throws: ``FieldReader/Failure`` if a descriptor is malformed.
    public static func reflection(of descriptors: [[UInt8]]) throws(FieldReader.Failure) -> [GRPCService] {
        let index = try DescriptorIndex([HealthDescriptor.bytes] + descriptors)
        let info = GRPCMethod(messageBytesMax: GRPCServer.shortMessageBytesMax) { call throws(GRPCStatus) in
            try await call.sendMetadata()
            var messages = call.messages
            while let request = try await messages.next() {
                let response: [UInt8]
                do throws(FieldReader.Failure) { response = try index.response(to: request) } catch {
                    throw GRPCStatus(.invalidArgument, error.description)
                }
                try await call.send(response)
            }
        }
        return ["v1", "v1alpha"].map { version in
            GRPCService("grpc.reflection.\(version).ServerReflection", ["ServerReflectionInfo": info])
        }
    }
}

extension DescriptorIndex {
    /// Answers a `ServerReflectionRequest` with a `ServerReflectionResponse`. The fields have the protocol's numbers.
    func response(to request: [UInt8]) throws(FieldReader.Failure) -> [UInt8] {
        var (reader, writer) = (FieldReader(request), FieldWriter())
        writer.add(2, request)
        var answer: ((inout FieldWriter) -> Void)?
        while let field = try reader.next() {
            switch field.number {
            case 1: writer.add(1, try reader.text(field))
            case 3:
                let name = try reader.text(field)
                answer = found(file(named: name), name)
            case 4:
                let symbol = try reader.text(field)
                answer = found(file(defining: symbol), symbol)
            case 5: answer = failed(.notFound, "there are no extensions")
            case 6:
                let type = try reader.text(field)
                answer =
                    file(defining: type) == nil
                    ? failed(.notFound, "unknown type \(type)")
                    : { writer in writer.addMessage(5) { $0.add(1, type) } }
            case 7:
                answer = { [services] writer in
                    writer.addMessage(6) { list in
                        for service in services { list.addMessage(1) { $0.add(1, service) } }
                    }
                }
            default: break
            }
        }
        (answer ?? failed(.invalidArgument, "the request asks for nothing"))(&writer)
        return writer.bytes
    }

    private func found(_ file: [UInt8]?, _ name: String) -> (inout FieldWriter) -> Void {
        guard let file else { return failed(.notFound, "unknown: \(name)") }
        return { writer in writer.addMessage(4) { $0.addElement(1, file) } }
    }

    private func failed(_ code: GRPCStatus.Code, _ message: String) -> (inout FieldWriter) -> Void {
        { writer in
            writer.addMessage(7) { error in
                error.add(1, UInt64(code.rawValue))
                error.add(2, message)
            }
        }
    }
}
