import GRPC
import Monitoring
import PKI
import Synchronization

/// Kubernetes' metrics of key management plugins.
final class KeyManagementMetrics: Sendable {
    enum Direction: String { case fromStorage = "from_storage", toStorage = "to_storage" }

    private struct Use: Hashable {
        var direction: Direction?
        var plugin: String
        var keyID: String
    }

    private struct Count {
        var uses: Int64 = 0
        var lastSeconds: Int64 = 0
    }

    private struct Call: Hashable {
        var plugin: String
        var method: PluginMethod
        var code: GRPCStatus.Code
    }

    private struct Invalid: Hashable {
        var plugin: String
        var isEmpty: Bool
    }

    /// Keys that are told apart. A plugin's key lives for months.
    private static let keysMax = 100
    private static let buckets = Buckets(
        seconds: "0.0001 0.0002 0.0004 0.0008 0.0016 0.0032 0.0064 0.0128 0.0256 0.0512 0.1024 0.2048 0.4096 0.8192 "
            + "1.6384 3.2768 6.5536 13.1072 26.2144 52.4288")

    private let server: String
    private let nowSeconds: @Sendable () -> Int64
    private let uses = Mutex<[Use: Count]>([:])
    private let keysKnown = Mutex<[String: Int]>([:])
    private let calls = HistogramTable<Call>(buckets)
    private let invalid = CounterTable<Invalid>()

    init(server: String, nowSeconds: @escaping @Sendable () -> Int64) {
        (self.server, self.nowSeconds) = (server, nowSeconds)
    }

    func recordUse(of keyID: String, _ direction: Direction, _ plugin: String) {
        record(Use(direction: direction, plugin: plugin, keyID: keyID))
    }

    func recordStatus(keyID: String, _ plugin: String) { record(Use(plugin: plugin, keyID: keyID)) }

    private func record(_ use: Use) {
        let now = nowSeconds()
        uses.withLock { uses in
            if uses[use] == nil, uses.count >= Self.keysMax,
                let oldest = uses.min(by: { $0.value.lastSeconds < $1.value.lastSeconds })
            {
                uses[oldest.key] = nil
            }
            uses[use, default: Count()].uses += 1
            uses[use]?.lastSeconds = now
        }
    }

    func recordInvalidStatus(isEmpty: Bool, _ plugin: String) {
        invalid.increment(Invalid(plugin: plugin, isEmpty: isEmpty))
    }

    func record(keysKnown count: Int, _ plugin: String) { keysKnown.withLock { $0[plugin] = count } }

    func record(_ method: PluginMethod, _ code: GRPCStatus.Code, _ duration: Duration, _ plugin: String) {
        calls.observe(duration, Call(plugin: plugin, method: method, code: code))
    }

    var families: [MetricFamily] {
        let prefix = "apiserver_envelope_encryption_"
        let uses = uses.withLock { $0 }.sorted {
            ($0.key.plugin, $0.key.keyID, $0.key.direction?.rawValue ?? "")
                < ($1.key.plugin, $1.key.keyID, $1.key.direction?.rawValue ?? "")
        }
        func labels(_ use: Use) -> [(name: String, value: String)] {
            let own = [
                (name: "apiserver_id_hash", value: "sha256:\(SHA256.hexDigest(Array(server.utf8)))"),
                (name: "key_id_hash", value: "sha256:\(SHA256.hexDigest(Array(use.keyID.utf8)))"),
                (name: "provider_name", value: use.plugin),
            ]
            return own + (use.direction.map { [(name: "transformation_type", value: $0.rawValue)] } ?? [])
        }
        let ofValues = uses.filter { $0.key.direction != nil }
        return [
            MetricFamily(
                prefix + "dek_source_cache_size", .gauge,
                "[ALPHA] Decrypted data keys in memory. After a restart, each costs one call to the KMS plugin.",
                keysKnown.withLock { $0 }.sorted { $0.key < $1.key }.map {
                    MetricFamily.Sample([(name: "provider_name", value: $0.key)], .integer(Int64($0.value)))
                }),
            MetricFamily(
                prefix + "invalid_key_id_from_status_total", .counter,
                "[ALPHA] Status responses of a KMS plugin whose key ID was empty or too long.",
                invalid.samples {
                    [
                        (name: "error", value: $0.isEmpty ? "empty" : "too_long"),
                        (name: "provider_name", value: $0.plugin),
                    ]
                }),
            MetricFamily(
                prefix + "key_id_hash_last_timestamp_seconds", .gauge,
                "[ALPHA] Unix time of the latest encryption or decryption with a KMS key.",
                ofValues.map { MetricFamily.Sample(labels($0.key), .integer($0.value.lastSeconds)) }),
            MetricFamily(
                prefix + "key_id_hash_status_last_timestamp_seconds", .gauge,
                "[ALPHA] Unix time at which a KMS plugin last reported a key as current.",
                uses.filter { $0.key.direction == nil }.map {
                    MetricFamily.Sample(labels($0.key), .integer($0.value.lastSeconds))
                }),
            MetricFamily(
                prefix + "key_id_hash_total", .counter,
                "[ALPHA] Encryptions and decryptions with each KMS key.",
                ofValues.map { MetricFamily.Sample(labels($0.key), .integer($0.value.uses)) }),
            MetricFamily(
                prefix + "kms_operations_latency_seconds", .histogram,
                "[ALPHA] Duration of calls to a KMS plugin, by method and gRPC status.",
                calls.durations {
                    [
                        (name: "grpc_status_code", value: $0.code.name), (name: "method_name", value: $0.method.path),
                        (name: "provider_name", value: $0.plugin),
                    ]
                }),
        ]
    }
}

extension GRPCStatus.Code {
    /// As Go writes it.
    fileprivate var name: String {
        switch self {
        case .ok: "OK"
        case .cancelled: "Canceled"
        case .internalError: "Internal"
        default:
            "\(self)".prefix(1).uppercased() + "\(self)".dropFirst()
        }
    }
}
