import APIErrors
import Kubernetes
import Synchronization
import Wire

extension APIResponse {
    struct TooLarge: Error {}

    /// Returns the whole body.
    ///
    /// - Throws: If it is larger than `bytesMax`, or ends early.
    func bytes(upTo bytesMax: Int) async throws -> [UInt8] {
        switch body {
        case .bytes(let bytes):
            guard bytes.count <= bytesMax else { throw TooLarge() }
            return bytes
        case .stream(let write):
            let collector = Collector(bytesMax: bytesMax)
            try await write(collector)
            return collector.bytes
        case .watch(let feed):
            feed.stop()
            throw TooLarge()
        }
    }

    /// Returns the JSON of a successful response.
    ///
    /// - Throws: The error that the response describes.
    func json(upTo bytesMax: Int) async throws(APIError) -> Value {
        let body: [UInt8]
        do { body = try await bytes(upTo: bytesMax) } catch {
            throw .internalError("the response ended early, or is larger than \(bytesMax) bytes")
        }
        guard (200..<300).contains(status) else { throw APIError(status: status, body: body) }
        do throws(JSONError) { return try Value(json: body) } catch {
            throw .internalError("the response is no JSON: \(error)")
        }
    }

    private final class Collector: BodyWriter {
        private let bytesMax: Int
        private let collected = Mutex<[UInt8]>([])

        init(bytesMax: Int) { self.bytesMax = bytesMax }

        var bytes: [UInt8] { collected.withLock { $0 } }

        func write(_ bytes: [UInt8]) async throws {
            let count = collected.withLock { collected in
                collected += bytes
                return collected.count
            }
            if count > bytesMax { throw TooLarge() }
        }
    }
}

extension APIError {
    /// The error of a response with a Status, or with any text.
    fileprivate init(status code: Int, body: [UInt8]) {
        let status = (try? ObjectCodec.decode(body, .json).object).flatMap { MetaV1.Status($0) }
        let text =
            switch code {
            // As Kubernetes' clients say it.
            case 404: "the server could not find the requested resource"
            case 503: "the server is currently unable to handle the request"
            default: String(decoding: body.prefix(1024), as: UTF8.self).trimmingLineEnds
            }
        let reason = status.flatMap { StatusReason(rawValue: $0.reason) }
        self.init(
            code: code, reason: reason ?? (code == 404 ? .notFound : .unknown), message: status?.message ?? text)
    }
}

extension String {
    fileprivate var trimmingLineEnds: String { String(dropLast(while: \.isNewline)) }
}
