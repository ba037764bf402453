import APIErrors
import Authentication
import Authorization
import Registry
import Synchronization

/// Gives some clients of a test cluster the faults that any API server can produce.
///
/// A fault depends only on the seed, the verb, the resource, and the number of such requests before it.
public final class InjectedFaults: Sendable {
    /// What happens to a request that has been executed.
    typealias Effect = @Sendable (Outcome) throws(APIError) -> Void

    private struct Series {
        var state: UInt64
        /// Of the last requests in a row.
        var failures: Int = 0

        /// SplitMix64.
        mutating func below(_ limit: UInt64) -> Int {
            state &+= 0x9E37_79B9_7F4A_7C15
            var bits: UInt64 = (state ^ (state >> 30)) &* 0xBF58_476D_1CE4_E5B9
            bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
            return Int((bits ^ (bits >> 31)) % limit)
        }
    }

    private enum Fault {
        case refusal(APIError)
        case loss(APIError)
        case expiry
        /// A watch ends after so many seconds. Its events are late by so many milliseconds.
        case watch(seconds: Int, lateness: Int)
    }

    /// So a client that tries three times succeeds, unless others make the same requests meanwhile.
    private static let failuresInARowMax: Int = 2

    private let prefixes: [String]
    private let seed: UInt64
    private let log: @Sendable (String) -> Void
    private let series: Mutex<[String: Series]> = Mutex([:])

    /// - Parameter prefixes: Of the user names or the User-Agent headers of the clients.
    public init(prefixes: [String], seed: UInt64, log: @escaping @Sendable (String) -> Void) {
        (self.prefixes, self.seed, self.log) = (prefixes, seed, log)
    }

    /// Whether one of the clients has sent a request.
    public var hasClients: Bool { series.withLock { !$0.isEmpty } }

    /// - Throws: The error of a request that must not be executed.
    func inject(into operation: inout Operation, of request: RequestContext) throws(APIError) -> Effect? {
        guard let agent = request.sender?.userAgent,
            [request.user.name, request.caller.name, agent].contains(where: { name in
                prefixes.contains { name.hasPrefix($0) }
            }),
            let fault = choose(for: operation, request.target)
        else { return nil }
        let target: RequestTarget = request.target
        let object: String = [operation.namespace, target.name].compactMap { $0 }.joined(separator: "/")
        let what: String = "\(target.kindOfRequest)\(object.isEmpty ? "" : " \(object)") by \(request.caller.name)"
        let report: @Sendable (String) -> Void = { [log] in log("\(what) (\(agent.prefix(80))): \($0)") }
        switch fault {
        case .refusal(let error):
            report("refused with \(error.code)")
            throw error
        case .loss(let error):
            return { _ throws(APIError) in
                report("executed, but the response is \(error.code)")
                throw error
            }
        case .expiry:
            return { outcome in
                report("expires with 410")
                if case .watch(let session) = outcome { session.fail(.expired("too old resource version")) }
            }
        case .watch(let seconds, let lateness):
            report("ends within \(seconds) s\(lateness > 0 ? ", and its events are \(lateness) ms late" : "")")
            if !(1...seconds).contains(operation.list.timeoutSeconds ?? 0) { operation.list.timeoutSeconds = seconds }
            operation.eventDelay = .milliseconds(lateness)
            return nil
        }
    }

    private func choose(for operation: Operation, _ target: RequestTarget) -> Fault? {
        let key: String = target.kindOfRequest
        return series.withLock { all in
            var own: Series = all[key] ?? Series(state: key.utf8.reduce(seed) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 })
            defer { all[key] = own }
            let percentile: Int = own.below(100)
            if own.failures < Self.failuresInARowMax, let failure = Self.failure(of: operation, at: percentile) {
                own.failures += 1
                return failure
            }
            own.failures = 0
            guard operation.verb == .watch else { return nil }
            return .watch(seconds: 3 + own.below(13), lateness: own.below(2) * (200 + own.below(1301)))
        }
    }

    private static func failure(of operation: Operation, at percentile: Int) -> Fault? {
        // The operations of an atomic batch are only committed together, later.
        let isWrite: Bool = operation.verb.isChange && operation.batch == nil
        let isResumed: Bool = operation.verb == .watch && !["", "0"].contains(operation.list.resourceVersion)
        return switch percentile {
        case 0..<4: .refusal(.tooManyRequests().triggered(by: .flowControl))
        case 4..<6: .refusal(.failure("etcdserver: leader changed").triggered(by: .storeUnavailable))
        case 6..<8:
            .refusal(
                .serviceUnavailable("the server is currently unable to handle the request").triggered(
                    by: .storeUnavailable))
        case 8..<13 where isWrite: .loss(.timeout().triggered(by: .storeOutcomeUnknown))
        case 13..<18 where isWrite: .loss(.failure("etcdserver: request timed out").triggered(by: .storeOutcomeUnknown))
        case 8..<13 where isResumed: .expiry
        default: nil
        }
    }
}

extension RequestTarget {
    /// `update deployments.apps/status`
    fileprivate var kindOfRequest: String {
        "\(verb) \(resource)\(group.isEmpty ? "" : ".\(group)")\(subresource.map { "/\($0)" } ?? "")"
    }
}
