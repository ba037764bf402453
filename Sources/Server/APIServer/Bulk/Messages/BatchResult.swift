import API
import APIErrors
import GRPC
import Kubernetes
import Wire

enum Effect: UInt64, Sendable {
    case done = 1
    case notDone = 2
    case unknown = 3
}

enum FailureCause: UInt64, Sendable {
    case other = 1
    case storeInterrupted = 2
    case webhook = 3
    case unknownKind = 4

    init(_ error: APIError) {
        self =
            switch error.trigger {
            case .storeUnavailable, .storeOutcomeUnknown: .storeInterrupted
            case .webhook: .webhook
            case .unknownKind: .unknownKind
            default: .other
            }
    }
}

/// What became of one operation.
struct BulkOutcome: Equatable, Sendable {
    var id: UInt64
    /// The HTTP status.
    var code: Int
    /// Nil for a success.
    var error: APIError?
    var effect: Effect = .done
    /// The operation for which an atomic batch is refused.
    var blamedID: UInt64 = 0
    var namespace = ""
    var name = ""
    var uid = ""
    var resourceVersion = ""
    var object: [UInt8] = []
    var warnings: [String] = []

    init(id: UInt64, code: Int) { (self.id, self.code) = (id, code) }

    init(id: UInt64, _ error: APIError, effect: Effect = .notDone) {
        self.effect = effect
        (self.id, self.error) = (id, error)
        code = error.code == 0 ? 500 : error.code
    }

    /// About the size of what can be large. An error repeats its message in its status, and in its causes.
    var byteCount: Int { warnings.reduce(object.count + 3 * (error?.message.utf8.count ?? 0)) { $0 + $1.utf8.count } }

    var message: [UInt8] {
        var writer = FieldWriter()
        writer.add(1, id)
        writer.add(2, UInt64(code))
        if let error {
            writer.add(3, error.reason.rawValue)
            writer.add(4, error.message)
            writer.add(5, ObjectCodec.bytes(error.status.tree))
            writer.add(6, UInt64(max(0, error.details?.retryAfterSeconds ?? 0)))
            writer.add(7, blamedID)
            writer.add(15, FailureCause(error).rawValue)
        }
        writer.add(8, namespace)
        writer.add(9, name)
        writer.add(10, uid)
        writer.add(11, resourceVersion)
        writer.add(12, object)
        for warning in warnings { writer.addElement(13, Array(warning.utf8)) }
        writer.add(14, effect.rawValue)
        return writer.bytes
    }
}

extension [BulkOutcome] {
    /// The outcomes of an atomic batch of which nothing was executed.
    ///
    /// - Parameters:
    ///   - ids: Of all its operations.
    ///   - index: The operation that is refused; nil if the error is about the whole batch.
    static func refused(_ ids: [UInt64], at index: Int?, _ error: APIError) -> [BulkOutcome] {
        ids.enumerated().map { place, id in
            guard let index else { return BulkOutcome(id: id, error) }
            var outcome = BulkOutcome(id: id, place == index ? error : .failedDependency)
            outcome.blamedID = ids[index]
            return outcome
        }
    }
}

/// The outcomes of a batch.
struct BatchResult: Sendable {
    var batchID: UInt64
    var outcomes: [BulkOutcome]
    /// False if further outcomes of the batch follow.
    var isLast: Bool = true

    /// Returns messages of `bytesMax` bytes at most, the last of which is marked.
    ///
    /// An object that would not fit even alone is omitted, with a warning. Such an error is shortened.
    func messages(bytesMax: Int) -> [[UInt8]] {
        var messages: [[UInt8]] = []
        var writer = head
        for outcome in outcomes {
            var bytes = outcome.message
            if bytes.count + Self.overheadBytes > bytesMax { bytes = outcome.withoutObject.message }
            if bytes.count + Self.overheadBytes > bytesMax { bytes = outcome.withoutObject.shortened.message }
            if writer.bytes.count + bytes.count + Self.overheadBytes > bytesMax {
                messages.append(writer.bytes)
                writer = head
            }
            writer.addElement(2, bytes)
        }
        writer.add(3, isLast)
        return messages + [writer.bytes]
    }

    /// Returns one message of `bytesMax` bytes at most. What does not fit is omitted, with a warning: first objects, and if
    /// the rest is still too large, the details of the outcomes that exceed an equal share.
    func message(bytesMax: Int) -> [UInt8] {
        let whole = message(outcomes)
        guard whole.count > bytesMax else { return whole }
        let small = outcomes.map(\.withoutObject)
        var left = bytesMax - message(small).count
        guard left >= 0 else {
            let shareBytes: Int = bytesMax / max(1, small.count) - Self.overheadBytes
            return message(small.map { $0.message.count > shareBytes ? $0.shortened : $0 })
        }
        return message(
            zip(outcomes, small).map { outcome, smaller in
                let added = outcome.object.count + Self.overheadBytes
                guard added <= left else { return smaller }
                left -= added
                return outcome
            })
    }

    private func message(_ outcomes: [BulkOutcome]) -> [UInt8] {
        var writer = head
        for outcome in outcomes { writer.addElement(2, outcome.message) }
        writer.add(3, true)
        return writer.bytes
    }

    /// For the lengths of an outcome and its object, the batch's ID and the last field.
    private static let overheadBytes = 32

    private var head: FieldWriter {
        var writer = FieldWriter()
        writer.add(1, batchID)
        return writer
    }
}

extension BulkOutcome {
    /// The outcome without what makes it larger than `bytesMax`.
    func reduced(to bytesMax: Int) -> BulkOutcome {
        withoutObject.byteCount > bytesMax ? withoutObject.shortened : withoutObject
    }

    fileprivate var withoutObject: BulkOutcome {
        guard !object.isEmpty else { return self }
        var smaller = self
        smaller.object = []
        smaller.warnings.append("the object is left out, since the response would be too large")
        return smaller
    }

    /// The outcome with the beginning of the error's message, and without its other details.
    fileprivate var shortened: BulkOutcome {
        var shorter = self
        shorter.warnings = []
        shorter.error = error.map {
            let beginning = String($0.message.unicodeScalars.prefix(Self.shortCharactersMax))
            var short = APIError(code: $0.code, reason: $0.reason, message: beginning)
            short.trigger = $0.trigger
            return short
        }
        return shorter
    }

    private static let shortCharactersMax = 60
}
