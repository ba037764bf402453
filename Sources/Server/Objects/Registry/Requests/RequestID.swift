import Encodings
import PKI
import StoreCore
import Synchronization

/// Identifies a write that may be repeated.
package struct RequestID: Sendable {
    package let text: String
    let series: RequestSeries
    /// The number under which a run records it.
    let index: UInt64
    /// Whether other operations of its atomic batch have the same index, and the batch writes one mark for all.
    let sharesMark: Bool
    /// Where its rejection is recorded, so that a repetition cannot succeed out of order; nil if that does no harm.
    package var rejection: (series: RequestSeries, index: UInt64)?
    /// Nil unless it belongs to a run that can be resumed.
    package var place: RunPlace?

    package init(_ text: String, in series: RequestSeries, index: UInt64 = 0, sharesMark: Bool = false) {
        self.text = text
        self.series = series
        self.index = index
        self.sharesMark = sharesMark
    }
}

/// The place of an operation in a run that can be resumed.
package struct RunPlace: Sendable {
    let run: RequestSeries
    let index: UInt64

    package init(_ index: UInt64, in run: RequestSeries) {
        self.run = run
        self.index = index
    }

    /// The request ID of a create in this place.
    var text: String { "\(run.runID)/\(index)" }
}

/// The requests of one user that the store records under one prefix.
package final class RequestSeries: Sendable {
    /// Each kind has its own limit, so that it displaces no other. The raw value is its folder in the store.
    package enum Kind: String, CaseIterable, Sendable {
        /// Requests with IDs of the user's choice.
        case ids
        /// The numbered requests of a run that can be resumed.
        case run = "runs"
        /// Those of a run whose ID ends with the call of a client.
        case temporaryRun = "calls"

        var prefix: [UInt8] { RequestSeries.root + Array("\(rawValue)/".utf8) }
    }

    struct Keys {
        let user: String
        let markPrefix: [UInt8]
        /// The key of the ``RunRecord``; nil outside of runs.
        let record: [UInt8]?
        /// Nil unless the run can be resumed.
        var forgotten: ForgottenID?

        func mark(of index: UInt64) -> [UInt8] {
            var key: [UInt8] = []
            key.reserveCapacity(markPrefix.count + RequestMark.indexDigitCount)
            key += markPrefix
            for place in (0..<RequestMark.indexDigitCount).reversed() {
                key.append(UInt8(digitOf: index >> (4 * place)))
            }
            return key
        }
    }

    /// On etcd, these keys are below `martlet/requests/`, which kube-apiserver ignores.
    static let root: [UInt8] = Array("/etcd/martlet/requests/".utf8)
    /// The mark of a run has this prefix in place of ``root``, then the rest of its record's key, and its index.
    static let runMarks: [UInt8] = root + Array("new/".utf8)
    static let userDigitCount: Int = 12

    private let kind: Kind
    fileprivate let runID: String
    private let known: Mutex<Keys?> = Mutex(nil)

    package init(_ kind: Kind, runID: String = "") {
        self.kind = kind
        self.runID = runID
    }

    func keys(of user: String) -> Keys {
        known.withLock { known in
            if let known, known.user == user { return known }
            let keys: Keys = makeKeys(of: user)
            known = keys
            return keys
        }
    }

    private func makeKeys(of user: String) -> Keys {
        func digits(_ text: String, count: Int) -> [UInt8] {
            Array(Hexadecimal.encode(SHA256.digest(Array(text.utf8)).prefix(count / 2)).utf8)
        }
        let folder: [UInt8] = kind.prefix + digits(user, count: Self.userDigitCount) + [UInt8(ascii: "/")]
        guard kind != .ids else { return Keys(user: user, markPrefix: folder, record: nil) }
        let record: [UInt8] = folder + digits("\(user)\0\(runID)", count: 20)
        return Keys(
            user: user, markPrefix: Self.runMarks + Array(record.dropFirst(Self.root.count)), record: record,
            forgotten: ForgottenID(record, of: kind))
    }
}

/// The key that a write with an ID stores in the transaction of its object. It outlives the object.
struct RequestMark: Sendable {
    static let indexDigitCount: Int = 16

    let key: [UInt8]
    /// The object's name.
    let value: [UInt8]
    /// The record that takes over the marks of the run, with the revision at which it has lacked this one.
    let record: (key: [UInt8], revision: Revision)?

    func add(to transaction: inout Transaction) {
        transaction.compares.append(Compare(key, .equal, .modRevision(.none)))
        if let record { transaction.compares.append(Compare(record.key, .equal, .modRevision(record.revision))) }
        transaction.success.append(.put(key: key, value: value))
    }
}

extension UInt8 {
    /// The hexadecimal digit of the lowest four bits.
    init(digitOf number: some BinaryInteger) {
        let value: UInt8 = UInt8(truncatingIfNeeded: number) & 15
        self = value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10
    }
}
