import APIClient
import Logging
import Monitoring
import Posix
import Synchronization
import Wire

/// Logs certificates that expire soon, have expired or are not valid yet, and has the metrics of all.
package final class CertificateMonitor: Sendable {
    private struct State {
        var found: [CertificateSource: [CertificateValidity]] = [:]
        var relevant: [CertificateValidity] = []
        /// When each present problem was last logged.
        var logged: [String: Int64] = [:]
    }

    private static let repeatSeconds: Int64 = 86_400
    private let sources: [CertificateSource]
    private let logger: Logger
    private let state = Mutex(State())

    /// Checks at once, since an invalid certificate can keep the process from starting.
    init(_ sources: [CertificateSource], nowSeconds: Int64, logger: Logger = Logger(label: "certificates")) {
        var labels: Set<[String]> = []
        self.sources = sources.filter { labels.insert([$0.use, $0.path]).inserted }
        self.logger = logger
        check(nowSeconds: nowSeconds)
    }

    /// For a component without an API server.
    package convenience init(_ files: CertificateFiles, flags: [String: String], nowSeconds: Int64) {
        self.init(files.sources + CertificateSource.all(flags: flags), nowSeconds: nowSeconds)
        check(nowSeconds: nowSeconds, listenerHasReloaded: true)
    }

    /// Checks every minute until cancelled. A listener checks after each ``CertificateRenewal`` instead.
    package func run(_ time: SystemTime) async {
        while true {
            do { try await time.sleep(for: .seconds(60)) } catch { return }
            check(nowSeconds: time.now.seconds)
        }
    }

    /// - Parameter listenerHasReloaded: Whether the listener uses what its files have now.
    func check(nowSeconds now: Int64, listenerHasReloaded: Bool = false) {
        var next = state.withLock { $0 }
        var problems: [(text: String, isInvalid: Bool)] = []
        // The first start creates some files later, and a pipe cannot be read twice.
        for source in sources where Files.isFile(source.path) {
            let isDue: Bool =
                switch source.reload {
                case .atStart: next.found[source] == nil
                case .withListener: listenerHasReloaded
                case .always: true
                }
            guard isDue else { continue }
            do { next.found[source] = try source.read().map { CertificateValidity($0, in: source) } } catch {
                problems.append(("the expiry of \(source.path) cannot be checked: \(error)", false))
            }
        }
        next.relevant = sources.flatMap { CertificateValidity.relevant(of: next.found[$0] ?? [], now: now) }
        problems += next.relevant.compactMap { $0.problem(now: now) }
        next.logged = next.logged.filter { text, time in
            abs(now - time) < Self.repeatSeconds && problems.contains { $0.text == text }
        }
        for (text, isInvalid) in problems where next.logged[text] == nil {
            logger.log(level: isInvalid ? .error : .warning, "\(text)")
            next.logged[text] = now
        }
        state.withLock { $0 = next }
    }

    package var families: [MetricFamily] {
        let all = state.withLock { $0.relevant }
        func samples(_ value: (CertificateValidity) -> Int64) -> [MetricFamily.Sample] {
            all.map {
                MetricFamily.Sample(
                    [("file", $0.source.path), ("subject", $0.subject), ("use", $0.source.use)], .integer(value($0)))
            }
        }
        return [
            MetricFamily(
                "martlet_certificate_expiration_timestamp_seconds", .gauge,
                "Unix time at which a certificate or CA in use expires.", samples(\.end)),
            MetricFamily(
                "martlet_certificate_not_before_timestamp_seconds", .gauge,
                "Unix time from which a certificate or CA in use is valid.", samples(\.start)),
        ]
    }
}
