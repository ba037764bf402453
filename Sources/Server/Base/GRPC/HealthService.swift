extension GRPCService {
    /// The service with which load balancers and orchestrators ask whether a server accepts calls.
    ///
    /// - Parameters:
    ///   - names: The services whose health can be asked for. The empty name stands for the server.
    ///   - isServing: Whether the server accepts calls. Watches notice a change within a second.
    public static func health(of names: Set<String>, isServing: @escaping @Sendable () -> Bool) -> GRPCService {
        let health = Health(names: names.union([""]), isServing: isServing)
        return GRPCService(
            "grpc.health.v1.Health",
            [
                "Check": GRPCMethod(isCounted: false, messageBytesMax: GRPCServer.shortMessageBytesMax) {
                    call throws(GRPCStatus) in
                    let name = try Health.service(in: try await call.onlyMessage())
                    let status = health.status(of: name)
                    guard status != .unknown else { throw GRPCStatus(.notFound, "unknown service \(name)") }
                    try await call.send(status.message)
                },
                "Watch": GRPCMethod(messageBytesMax: GRPCServer.shortMessageBytesMax) { call throws(GRPCStatus) in
                    let name = try Health.service(in: try await call.onlyMessage())
                    var last: Health.Status?
                    while !Task.isCancelled {
                        let status = health.status(of: name)
                        if status != last { try await call.send(status.message) }
                        last = status
                        do { try await Task.sleep(for: .seconds(1)) } catch { break }
                    }
                    throw .disconnected
                },
            ])
    }
}

private struct Health: Sendable {
    let names: Set<String>
    let isServing: @Sendable () -> Bool

    /// With the protocol's numbers.
    enum Status: UInt64 {
        case serving = 1
        case notServing = 2
        case unknown = 3

        var message: [UInt8] {
            var writer = FieldWriter()
            writer.add(1, rawValue)
            return writer.bytes
        }
    }

    func status(of name: String) -> Status {
        guard names.contains(name) else { return .unknown }
        return isServing() ? .serving : .notServing
    }

    static func service(in request: [UInt8]) throws(GRPCStatus) -> String {
        var (reader, name) = (FieldReader(request), "")
        do throws(FieldReader.Failure) {
            while let field = try reader.next() { if field.number == 1 { name = try reader.text(field) } }
        } catch { throw GRPCStatus(.invalidArgument, error.description) }
        return name
    }
}
