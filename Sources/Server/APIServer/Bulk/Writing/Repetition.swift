import APIErrors
import Registry

/// What happens if an operation is executed again after it has taken effect.
enum Repeatability: Equatable, Sendable {
    /// A create with a request ID finds its object. An update, an apply or a merge patch has the same result, or gets a
    /// conflict.
    case idempotent
    /// A delete with a UID or a resourceVersion finds no object, and cannot delete a new one.
    case findsNothing
    /// It may take effect twice, such as a JSON patch that appends to a list.
    case never
}

/// Decides whether an operation or an atomic batch is executed again after the store was interrupted, and what its
/// client is told. Has no tasks and no clock.
struct Repetition: Sendable {
    enum Verdict: Equatable {
        case again(after: Duration)
        /// The response of the last attempt is the outcome.
        case asResponded
        /// A delete finds no object, since an earlier attempt has deleted it.
        case deleted
        case notDone(APIError)
        case unknown(APIError)
    }

    private let repeatability: Repeatability
    /// False if the service has added the request ID or the UID that makes the operation repeatable.
    let isRepeatableByClient: Bool
    /// Whether the operation has several writes, of which an interruption can leave some done.
    private let hasSeveralWrites: Bool
    private let isDryRun: Bool
    private(set) var mayHaveTakenEffect: Bool = false
    private var pause: Duration = .milliseconds(50)

    private static let pauseMax: Duration = .seconds(1)

    init(
        _ repeatability: Repeatability, isRepeatableByClient: Bool = true, hasSeveralWrites: Bool = false,
        isDryRun: Bool = false
    ) {
        self.repeatability = repeatability
        self.isRepeatableByClient = isRepeatableByClient
        self.hasSeveralWrites = hasSeveralWrites
        self.isDryRun = isDryRun
    }

    /// For an atomic batch. With a delete, it could delete and create the same object again.
    init(atomic parts: [Repetition], isDryRun: Bool) {
        let isRepeatable: Bool = parts.allSatisfy { $0.repeatability == .idempotent }
        self.init(
            isRepeatable ? .idempotent : .never, isRepeatableByClient: parts.allSatisfy(\.isRepeatableByClient),
            isDryRun: isDryRun)
    }

    /// - Parameters:
    ///   - error: Of the last attempt; nil for a success.
    ///   - mayWait: Whether there is time for another attempt. Is only called after an interruption.
    mutating func verdict(after error: APIError?, mayWait: () -> Bool) -> Verdict {
        guard let error else { return .asResponded }
        if error.isAboutUsedID { return .unknown(error) }
        // Only another attempt can tell what an earlier one has done.
        guard error.isStoreInterruption || mayHaveTakenEffect && error.trigger == .flowControl else {
            return verdict(afterRejection: error)
        }
        if !isDryRun, error.trigger == .storeOutcomeUnknown || hasSeveralWrites { mayHaveTakenEffect = true }
        if mayHaveTakenEffect, repeatability == .never { return .unknown(.unknownOutcome(error)) }
        if mayWait() {
            defer { pause = min(pause * 2, Self.pauseMax) }
            return .again(after: pause)
        }
        guard mayHaveTakenEffect else { return .notDone(error.askingForRetry) }
        return .unknown(isRepeatableByClient ? APIError.unknownOutcome(error).askingForRetry : .unknownOutcome(error))
    }

    /// An earlier attempt may be the cause of a rejection, or may take effect after it. The object of an earlier create may
    /// also be deleted by now, and webhooks, policies and schemas may have changed.
    private func verdict(afterRejection error: APIError) -> Verdict {
        guard mayHaveTakenEffect else { return .asResponded }
        // A webhook can deny with any code.
        let isGone: Bool = error.code == 404 && error.trigger != .webhook
        return repeatability == .findsNothing && isGone ? .deleted : .unknown(.unknownOutcome(error))
    }
}

extension APIError {
    /// Has the code of a timeout, which also tells clients without ``Effect`` that the operation may have taken effect.
    fileprivate static func unknownOutcome(_ cause: APIError) -> APIError {
        var error = APIError(
            code: 504, reason: .timeout, message: "the operation may have taken effect: \(cause.message)")
        error.trigger = cause.trigger
        return error
    }

    fileprivate var askingForRetry: APIError {
        var error: APIError = self
        error.details = Details(retryAfterSeconds: 1)
        return error
    }
}
