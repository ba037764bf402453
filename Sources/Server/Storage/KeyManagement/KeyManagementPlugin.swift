import GRPC
public import PKI
import Synchronization
import Transport

/// A plugin for Kubernetes' key management API v2, at a Unix domain socket.
///
/// The plugin encrypts one data key for each start of the server, and decrypts those of earlier starts and other servers
/// when a value with one is read for the first time.
public final class KeyManagementPlugin: KeyService {
    private static let healthyInterval = Duration.seconds(20)
    private static let failingInterval = Duration.seconds(3)
    private static let requestsMax = 16

    private let settings: KeyServiceSettings
    private let environment: KeyManagementPlugins.Environment
    private let writeKey: Mutex<WriteKey>
    private let known = Mutex(KnownKeys())
    /// Held by the thread that waits for the plugin, so that others wait for the same answer.
    private let asking = Mutex(())
    /// The requests for data keys that no thread waits for.
    private let requests = Mutex<[DataKeySource: Task<Void, Never>]>([:])
    private let nextCheck = Mutex(Duration.zero)

    init(_ settings: KeyServiceSettings, _ environment: KeyManagementPlugins.Environment) {
        (self.settings, self.environment) = (settings, environment)
        writeKey = Mutex(WriteKey(of: settings.name))
    }

    public var problem: String? { writeKey.withLock { $0.problem } }

    // MARK: Values

    public func encrypt(_ value: [UInt8], path: [UInt8]) throws(EncryptionFailure) -> [UInt8] {
        let now = environment.uptime()
        let current = try writeKey.withLock { (state) throws(EncryptionFailure) in try state.key(now: now) }
        return encrypted(value, path: path, current.source, current.key)
    }

    public func encrypt(_ value: [UInt8], path: [UInt8], like other: [UInt8]) -> [UInt8]? {
        guard let object = object(other), let key = key(of: object.source) else { return nil }
        return encrypted(value, path: path, object.source, key)
    }

    private func encrypted(_ value: [UInt8], path: [UInt8], _ source: DataKeySource, _ key: DataKey) -> [UInt8] {
        environment.metrics.recordUse(of: source.keyID, .toStorage, settings.name)
        return EncryptedObject(source, data: key.sealed(value, context: path)).bytes
    }

    public func decrypt(_ encrypted: [UInt8], path: [UInt8]) -> [UInt8]? {
        guard let object = object(encrypted), let key = key(of: object.source) else { return nil }
        environment.metrics.recordUse(of: object.source.keyID, .fromStorage, settings.name)
        return key.opened(object.data, context: path)
    }

    public func isOutdated(_ encrypted: [UInt8]) -> Bool {
        // Without a key for new values, nothing can be encrypted again.
        guard let current = writeKey.withLock({ $0.current }), let source = object(encrypted)?.source else {
            return false
        }
        return source.keyID != current.source.keyID || source.kind != current.source.kind
    }

    /// Returns nil for a message that is none.
    private func object(_ bytes: [UInt8]) -> EncryptedObject? {
        do throws(FieldReader.Failure) { return try EncryptedObject(bytes) } catch { return nil }
    }

    // MARK: Keys

    /// Returns a data key, for which the caller may have to wait.
    private func key(of source: DataKeySource) -> DataKey? {
        if let key = known.withLock({ $0[source] }) { return key }
        guard environment.waitsForKeys.withLock({ $0 }) else {
            _ = request(for: source)
            return nil
        }
        return asking.withLock { _ in
            let now = environment.uptime()
            let (key, mayAsk) = known.withLock { ($0[source], $0.mayAsk(for: source, now: now)) }
            guard key == nil, mayAsk else { return key }
            return environment.wait { await self.ask(for: source) }
        }
    }

    public func learnKey(of encrypted: [UInt8]) async {
        guard let source = object(encrypted)?.source, known.withLock({ $0[source] }) == nil else { return }
        let hasFailed = known.withLock { $0.isUnavailable || $0.hasFailed(source) }
        let task = request(for: source)
        if !hasFailed { await task?.value }
    }

    /// Returns the task that asks the plugin for a key; nil if it may not be asked now.
    private func request(for source: DataKeySource) -> Task<Void, Never>? {
        requests.withLock { requests in
            if let task = requests[source] { return task }
            let now = environment.uptime()
            guard requests.count < Self.requestsMax, known.withLock({ $0.mayAsk(for: source, now: now) }) else {
                return nil
            }
            let task = Task {
                _ = await self.ask(for: source)
                self.requests.withLock { $0[source] = nil }
            }
            requests[source] = task
            return task
        }
    }

    /// Lets the plugin decrypt a data key.
    private func ask(for source: DataKeySource) async -> DataKey? {
        let asked = environment.uptime()
        do throws(GRPCStatus) {
            let answer = try await call(.decrypt, source.request(uid: SecureRandom.uuid()))
            guard let key = DataKey(source.kind, try Self.plaintext(answer)) else {
                throw GRPCStatus(.unknown, "the answer is no data key")
            }
            add(key, of: source)
            return key
        } catch {
            let now = environment.uptime()
            let isFirst = known.withLock {
                $0.recordFailure(of: source, isUnavailable: error.code == .unavailable, asked: asked, now: now)
            }
            if isFirst {
                environment.report("the KMS plugin \(settings.name) does not decrypt a data key: \(error.text)")
            }
            return nil
        }
    }

    private func add(_ key: DataKey, of source: DataKeySource) {
        let count = known.withLock { known in
            known.add(key, of: source)
            return known.count
        }
        environment.metrics.record(keysKnown: count, settings.name)
    }

    /// Reads the answer to ``PluginMethod/decrypt``.
    private static func plaintext(_ message: [UInt8]) throws(GRPCStatus) -> [UInt8] {
        var (reader, plaintext) = (FieldReader(message), [UInt8]())
        do throws(FieldReader.Failure) {
            while let field = try reader.next() { if field.number == 1 { plaintext = try reader.array(field) } }
        } catch { throw GRPCStatus(.internalError, "\(error)") }
        return plaintext
    }

    // MARK: Health

    var isCheckDue: Bool { environment.uptime() >= nextCheck.withLock { $0 } }

    /// Asks for the plugin's state, and lets it encrypt a new data key if its own key is another one than before.
    func check() async {
        let asked = environment.uptime()
        let before = problem
        do throws(GRPCStatus) {
            let status = try Self.read(try await call(.status, []), PluginStatus.init)
            if EncryptedObject.problem(ofKeyID: status.keyID) == nil {
                environment.metrics.recordStatus(keyID: status.keyID, settings.name)
            } else {
                environment.metrics.recordInvalidStatus(isEmpty: status.keyID.isEmpty, settings.name)
            }
            if writeKey.withLock({ $0.receive(status, asked: asked) }) {
                try await makeKey(for: status.keyID, asked: asked)
            }
        } catch { writeKey.withLock { $0.fail(error.text) } }
        let now = environment.uptime()
        let problem = problem
        nextCheck.withLock { $0 = now + (problem == nil ? Self.healthyInterval : Self.failingInterval) }
        if problem != before { environment.report(problem ?? "the KMS plugin \(settings.name) is healthy") }
    }

    private func makeKey(for keyID: String, asked: Duration) async throws(GRPCStatus) {
        let seed = SecureRandom.bytes(count: DataKey.seedBytes)
        guard let key = DataKey(.seed, seed) else { preconditionFailure("a seed has the size of one") }
        var request = FieldWriter()
        request.add(1, seed)
        request.add(2, SecureRandom.uuid())
        let source = try Self.read(try await call(.encrypt, request.bytes), DataKeySource.init(ofSeed:))
        writeKey.withLock { $0.receive(source, key, for: keyID, asked: asked) }
        add(key, of: source)
    }

    private static func read<Answer>(
        _ message: [UInt8], _ reading: ([UInt8]) throws(FieldReader.Failure) -> Answer
    ) throws(GRPCStatus) -> Answer {
        do throws(FieldReader.Failure) { return try reading(message) } catch {
            throw GRPCStatus(.internalError, "\(error)")
        }
    }

    /// Calls are rare, so that each has a connection of its own: there is none that may have ended meanwhile.
    private func call(_ method: PluginMethod, _ request: [UInt8]) async throws(GRPCStatus) -> [UInt8] {
        let start = environment.uptime()
        var address = HTTPClientConfiguration(host: "localhost", port: 0, tls: nil)
        (address.socketPath, address.connectTimeout) = (settings.socketPath, settings.timeout)
        do throws(GRPCStatus) {
            let client = try await GRPCClient(address, loops: environment.loops, userAgent: "martlet")
            let answer: Result<[UInt8], GRPCStatus>
            do throws(GRPCStatus) {
                answer = .success(try await client.call(method.path, request, timeout: settings.timeout))
            } catch { answer = .failure(error) }
            await client.close()
            let message = try answer.get()
            environment.metrics.record(method, .ok, environment.uptime() - start, settings.name)
            return message
        } catch {
            environment.metrics.record(method, error.code, environment.uptime() - start, settings.name)
            throw error
        }
    }
}

extension GRPCStatus {
    fileprivate var text: String { message.isEmpty ? "gRPC status \(code)" : message }
}
