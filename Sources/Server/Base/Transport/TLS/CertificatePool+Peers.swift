internal import COpenSSL
import Logging
import PKI
import Synchronization

extension CertificatePool {
    private static let loggedPerHourMax: Int = 256
    private static let logged: Mutex<(hour: Int64, problems: Set<ChainProblem>)> = Mutex((0, []))

    /// Verifies what a peer has sent. If a trusted CA has issued a chain that breaks a rule, logs that once an hour.
    ///
    /// - Parameter others: A `STACK_OF(X509) *`, which may have `certificate` too.
    func verify(
        peer certificate: OpaquePointer, others: OpaquePointer?, for purpose: Purpose, nowSeconds: Int64
    ) throws(ChainProblem) -> ClosedRange<Int64> {
        var presented: [Certificate] = unsafe [Certificate(sharing: certificate)]
        let count: Int32 = unsafe max(OPENSSL_sk_num(others), 0)
        for index in 0..<count {
            guard let other = unsafe OpaquePointer(OPENSSL_sk_value(others, index)), unsafe other != certificate
            else { continue }
            presented.append(unsafe Certificate(sharing: other))
        }
        do throws(ChainProblem) { return try verify(presented, for: purpose, nowSeconds: nowSeconds) } catch {
            if case .rejected = error { Self.log(error, hour: nowSeconds / 3_600) }
            throw error
        }
    }

    private static func log(_ problem: ChainProblem, hour: Int64) {
        let isNew: Bool = logged.withLock { logged in
            if logged.hour != hour { logged = (hour, []) }
            return logged.problems.count < loggedPerHourMax && logged.problems.insert(problem).inserted
        }
        if isNew { Logger(label: "certificates").warning("\(problem)") }
    }
}
