public import API
public import APIErrors
public import Authentication
public import GRPC
import Transport

/// The service for clients that write or read many objects. `proto/martlet/bulk/v1/bulk.proto` has its messages.
///
/// Every operation is an ``ObjectRequest`` to the API server, with the same permissions, admission and validation as over
/// HTTPS.
public struct BulkService: Sendable {
    /// Returns the user of a call, as for an HTTPS request with the same fields and certificate.
    public typealias Authenticate = @Sendable (GRPCCall) async throws(APIError) -> UserInfo

    public static let name = "martlet.bulk.v1.Bulk"
    /// For server reflection.
    public static var descriptor: [UInt8] { BulkDescriptor.bytes }
    /// The most operations in one batch.
    static let batchOperationsMax = 5_000
    /// The most operations in an atomic batch, which the store writes at once.
    static let atomicOperationsMax = 1_000

    let server: APIServer
    let authenticate: Authenticate
    let limits = OperationSchedule.Limits()
    let running = OperationLimit()

    public init(server: APIServer, authenticate: @escaping Authenticate) {
        (self.server, self.authenticate) = (server, authenticate)
    }

    public var service: GRPCService {
        GRPCService(
            Self.name,
            [
                "Write": GRPCMethod { call throws(GRPCStatus) in try await write(call) },
                "Submit": GRPCMethod(
                    initialMetadata: ["martlet-operations-in-flight": "\(limits.unansweredMax)"]
                ) { call throws(GRPCStatus) in try await submit(call) },
                "Read": GRPCMethod { call throws(GRPCStatus) in try await read(call) },
                "Follow": GRPCMethod { call throws(GRPCStatus) in try await follow(call) },
            ])
    }

    /// - Throws: UNAUTHENTICATED, or PERMISSION_DENIED for an impersonation that is not allowed.
    func caller(of call: GRPCCall) async throws(GRPCStatus) -> UserInfo {
        do throws(APIError) { return try await authenticate(call) } catch {
            throw GRPCStatus(error)
        }
    }
}
