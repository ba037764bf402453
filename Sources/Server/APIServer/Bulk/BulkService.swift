public import API
import APIErrors
public import GRPC
import Registry
import Transport

/// The service for clients that write or read many objects. `proto/martlet/bulk/v1/bulk.proto` has its messages.
///
/// Every operation is an ``ObjectRequest`` to the API server, with the same permissions, admission and validation as over
/// HTTPS.
public struct BulkService: Sendable {
    /// Returns the HTTPS request with the path, the fields and the certificate of a call.
    public typealias Head = @Sendable (GRPCCall) -> APIRequest

    public static let name = "martlet.bulk.v1.Bulk"
    /// For server reflection.
    public static var descriptor: [UInt8] { BulkDescriptor.bytes }
    /// The most operations in one batch.
    static let batchOperationsMax = 5_000
    /// The most operations in an atomic batch, which the store writes at once.
    static let atomicOperationsMax = 1_000

    /// For the texts that all operations of a batch repeat, in their errors and audit events. No valid one is as long.
    static let sharedTextBytesMax: Int = 1_024

    let server: APIServer
    private let head: Head
    let running = OperationLimit()

    public init(server: APIServer, head: @escaping Head) {
        self.server = server
        self.head = head
    }

    public var service: GRPCService {
        GRPCService(
            Self.name,
            [
                "Write": method { call, account throws(GRPCStatus) in try await write(call, account) },
                "WriteOnce": method { call, account throws(GRPCStatus) in try await write(call, account) },
                "Submit": method(
                    initialMetadata: [
                        "martlet-operations-in-flight": "\(OperationSchedule.Limits().unansweredMax)",
                        "martlet-creates": "at-most-once",
                    ]
                ) { call, account throws(GRPCStatus) in try await submit(call, account) },
                "Read": method { call, account throws(GRPCStatus) in try await read(call, account) },
                "Follow": method { call, account throws(GRPCStatus) in try await follow(call, account) },
            ])
    }

    /// Returns a method whose calls are authenticated before anything is read.
    private func method(
        initialMetadata: HTTPHeaders = [:],
        _ run: @escaping @Sendable (GRPCCall, CallAccount) async throws(GRPCStatus) -> Void
    ) -> GRPCMethod {
        GRPCMethod(initialMetadata: initialMetadata, isCounted: false) { call throws(GRPCStatus) in
            try await run(call, authenticate(call))
        }
    }

    /// - Throws: UNAUTHENTICATED, or PERMISSION_DENIED for an impersonation that is not allowed.
    func authenticate(_ call: GRPCCall) async throws(GRPCStatus) -> CallAccount {
        do throws(APIError) { return try await server.open(call: head(call)) } catch { throw GRPCStatus(error) }
    }
}
