import GRPC
import Timeouts
public import Transport

/// A Konnectivity server that listens for gRPC on a Unix domain socket. Each tunnel has its own connection.
///
/// - Source: konnectivity-client/proto/client/client.proto of kubernetes-sigs/apiserver-network-proxy.
public struct KonnectivityProxy: TunnelProxy {
    private let configuration: HTTPClientConfiguration
    private let loops = HTTPClientLoops(threadCount: 1)

    public init(socketPath: String) {
        var configuration = HTTPClientConfiguration(host: "localhost", port: 0, tls: nil)
        configuration.socketPath = socketPath
        self.configuration = configuration
    }

    public func open(to authority: String, timeout: Duration) async throws(HTTPClientError) -> any Tunnel {
        func failure(_ reason: String) -> HTTPClientError {
            .proxy("the egress proxy cannot connect to \(authority): \(reason)")
        }
        let client: GRPCClient
        do throws(GRPCStatus) {
            client = try await GRPCClient(configuration, loops: loops, userAgent: "kube-apiserver")
        } catch { throw failure("\(configuration.socketPath ?? ""): \(error.message)") }
        let result: Result<KonnectivityTunnel, GRPCStatus>? = await within(timeout) {
            do throws(GRPCStatus) { return .success(try await KonnectivityTunnel(client, to: authority)) } catch {
                return .failure(error)
            }
        }
        if case .success(let tunnel) = result { return tunnel }
        await client.close()
        if case .failure(let status) = result { throw failure(status.message) }
        throw failure("no response within \(timeout)")
    }
}

private struct KonnectivityTunnel: Tunnel {
    /// A packet's `type`. Its payload has the field number in ``field``.
    private enum Kind: UInt64 {
        case dialRequest, dialResponse, closeRequest, closeResponse, data, closeDial

        var field: Int {
            switch self {
            case .dialRequest: 2
            case .dialResponse: 3
            case .data: 4
            case .closeRequest: 5
            case .closeResponse: 6
            case .closeDial: 7
            }
        }
    }

    private enum Packet {
        case opened(id: UInt64)
        case data([UInt8])
        /// The reason is empty for a regular end.
        case closed(reason: String)
    }

    private static let linger: Duration = .seconds(1)

    private let client: GRPCClient
    private let call: GRPCClientCall
    private let id: UInt64

    init(_ client: GRPCClient, to authority: String) async throws(GRPCStatus) {
        let call: GRPCClientCall = try await client.begin("/ProxyService/Proxy")
        try await call.send(
            Self.packet(.dialRequest) { request in
                request.add(1, "tcp")
                request.add(2, authority)
                request.add(3, UInt64.random(in: 1...UInt64(Int64.max)))
            })
        switch try await Self.nextPacket(of: call) {
        case .opened(let id): (self.client, self.call, self.id) = (client, call, id)
        case .closed(let reason): throw GRPCStatus(.unavailable, reason.isEmpty ? "the dial was canceled" : reason)
        case .data: throw GRPCStatus(.internalError, "data arrived before the dial's response")
        }
    }

    func send(_ bytes: [UInt8]) async throws(HTTPClientError) {
        let packet: [UInt8] = Self.packet(.data) { data in
            data.add(1, id)
            data.add(3, bytes)
        }
        do throws(GRPCStatus) { try await call.send(packet) } catch { throw .proxy(error.message) }
    }

    func next() async throws(HTTPClientError) -> [UInt8]? {
        do throws(GRPCStatus) {
            guard case .data(let bytes) = try await Self.nextPacket(of: call) else { return nil }
            return bytes
        } catch { throw .proxy(error.message) }
    }

    func close() async {
        await call.finish(with: Self.packet(.closeRequest) { $0.add(1, id) })
        // Leaves the server time to read the remaining packets.
        try? await Task.sleep(for: Self.linger)
        await client.close()
    }

    private static func packet(_ kind: Kind, _ payload: (inout FieldWriter) -> Void) -> [UInt8] {
        var packet = FieldWriter()
        packet.add(1, kind.rawValue)
        packet.addMessage(kind.field, payload)
        return packet.bytes
    }

    /// Skips the packets that are not meant for clients.
    private static func nextPacket(of call: GRPCClientCall) async throws(GRPCStatus) -> Packet {
        while let message = try await call.nextMessage() {
            do throws(FieldReader.Failure) {
                if let packet = try decode(message) { return packet }
            } catch { throw GRPCStatus(.internalError, "a packet is invalid: \(error)") }
        }
        return .closed(reason: "")
    }

    private static func decode(_ message: [UInt8]) throws(FieldReader.Failure) -> Packet? {
        var packet = FieldReader(message)
        while let payload = try packet.next() {
            switch payload.number {
            case Kind.closeResponse.field, Kind.closeDial.field: return .closed(reason: "")
            case Kind.dialResponse.field:
                var (response, id) = (try packet.message(payload), UInt64(0))
                while let field = try response.next() {
                    if field.number == 1 { return .closed(reason: try response.text(field)) }
                    if field.number == 2 { id = try response.number(field) }
                }
                return .opened(id: id)
            case Kind.data.field:
                var data: FieldReader = try packet.message(payload)
                while let field = try data.next() {
                    if field.number == 3 { return .data(try data.array(field)) }
                }
            default: continue
            }
        }
        return nil
    }
}
