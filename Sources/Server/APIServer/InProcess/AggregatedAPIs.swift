import API
import APIClient
import APIErrors
import Authentication
import Logging
import Synchronization
import Timeouts

/// Carries a component's requests to extension API servers, through the aggregation layer.
struct AggregatedAPIs: RESTTransport {
    let server: APIServer
    let identity: UserInfo

    func send(_ request: RESTRequest) async throws(APIError) -> RESTResponse {
        var headers: [(name: String, value: String)] = [("accept", request.accept)]
        if !request.contentType.isEmpty { headers.append(("content-type", request.contentType)) }
        var sent = APIRequest(
            method: request.method, target: request.target, headers: HeaderFields(headers), credentials: Credentials(),
            body: { [body = request.body] in body })
        if !request.body.isEmpty {
            let upload = Upload(request.body)
            sent.stream = { [count = request.body.count] in ClientStream(.body(count: count)) { upload.take() } }
        }
        let response: APIResponse = try await server.respond(to: sent, as: identity)
        return RESTResponse(
            status: response.status, contentType: response.contentType,
            body: Download(response.body, timeout: request.timeout))
    }

    func warn(_ text: String) { Logger(label: "client").warning("\(text)") }

    private final class Upload: Sendable {
        private let bytes: Mutex<[UInt8]?>

        init(_ bytes: [UInt8]) { self.bytes = Mutex(bytes) }

        func take() -> [UInt8]? { bytes.withLock { $0.take() } }
    }
}

/// A body that its server writes, as one that a client reads.
private final class Download: RESTBody {
    private typealias Parts = AsyncStream<[UInt8]>

    private struct Writer: BodyWriter {
        let parts: Parts.Continuation

        func write(_ bytes: [UInt8]) async throws {
            // A full buffer rejects the part until the reader catches up.
            while case .dropped = parts.yield(bytes) { try await Task.sleep(for: .milliseconds(10)) }
        }
    }

    private static let partsWaitingMax: Int = 64

    private let parts: Parts
    private let task: Task<Void, Never>
    private let failure: Failure

    private final class Failure: Sendable {
        let error = Mutex<APIError?>(nil)
    }

    init(_ body: APIResponse.Body, timeout: Duration) {
        let (parts, feed) = Parts.makeStream(bufferingPolicy: .bufferingOldest(Self.partsWaitingMax))
        let failure = Failure()
        self.parts = parts
        self.failure = failure
        task = Task {
            defer { feed.finish() }
            let problem: String?? = await within(timeout) {
                do { try await body.write(to: Writer(parts: feed)) } catch { return "\(error)" }
                return nil
            }
            let text: String? = problem ?? "no end within \(timeout)"
            failure.error.withLock { $0 = text.map(APIError.noResponse) }
        }
    }

    deinit { task.cancel() }

    func next() async throws(APIError) -> [UInt8]? {
        for await part in parts { return part }
        if let error = failure.error.withLock({ $0 }) { throw error }
        guard !Task.isCancelled else { throw .noResponse("cancelled") }
        return nil
    }
}

extension APIResponse.Body {
    fileprivate func write(to writer: some BodyWriter) async throws {
        switch self {
        case .bytes(let bytes): try await writer.write(bytes)
        case .stream(let write): try await write(writer)
        case .watch(let feed):
            feed.stop()
            throw APIError.noResponse("the API is no longer an aggregated one")
        }
    }
}
