public import API
public import APIErrors
public import Authentication
import ByteText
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
    /// The open calls. Each holds a few messages at most, so this also limits a user's memory.
    private let calls: UserPool = UserPool(
        UserLedger.Limits(userMax: 128, tenantMax: 160, scarceFrom: 128, guaranteed: 4))

    public init(server: APIServer, authenticate: @escaping Authenticate) {
        (self.server, self.authenticate) = (server, authenticate)
    }

    public var service: GRPCService {
        GRPCService(
            Self.name,
            [
                "Write": method { call, caller throws(GRPCStatus) in try await write(call, by: caller) },
                "Submit": method(
                    initialMetadata: ["martlet-operations-in-flight": "\(limits.unansweredMax)"]
                ) { call, _ throws(GRPCStatus) in try await submit(call) },
                "Read": method { call, caller throws(GRPCStatus) in try await read(call, by: caller) },
                "Follow": method { call, caller throws(GRPCStatus) in try await follow(call, by: caller) },
            ])
    }

    /// Returns a method whose calls are authenticated and counted before anything is read.
    private func method(
        initialMetadata: HTTPHeaders = [:],
        _ run: @escaping @Sendable (GRPCCall, UserInfo) async throws(GRPCStatus) -> Void
    ) -> GRPCMethod {
        GRPCMethod(initialMetadata: initialMetadata, limitsCalls: true) { call throws(GRPCStatus) in
            let user = try await caller(of: call)
            guard let share = calls.take(1, for: UserAccount(user)) else {
                throw GRPCStatus(.resourceExhausted, "this user has too many open calls: close some, and call again")
            }
            defer { extendLifetime(share) }
            try await run(call, user)
        }
    }

    /// - Throws: UNAUTHENTICATED, or PERMISSION_DENIED for an impersonation that is not allowed.
    func caller(of call: GRPCCall) async throws(GRPCStatus) -> UserInfo {
        do throws(APIError) { return try await authenticate(call) } catch {
            throw GRPCStatus(error)
        }
    }
}
