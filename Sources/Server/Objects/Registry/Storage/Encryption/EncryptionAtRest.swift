public import PKI
public import Store
import Synchronization
import Wire

/// Encrypts objects in the store as the current EncryptionConfiguration says.
public final class EncryptionAtRest: ValueEncryption {
    private struct State {
        var current: EncryptionConfiguration
        /// Configurations from before a reload that removed keys. Caches and watches still refer to objects that were
        /// encrypted with these.
        var earlier: [EncryptionConfiguration] = []
        var table: CipherTable
    }

    /// Returns what the settings name, the same one each time.
    public typealias KeyServices = @Sendable (KeyServiceSettings) -> any KeyService

    private let keyServices: KeyServices
    private let state: Mutex<State>
    /// Spares most reads the search for the object's keys.
    private let refusesPlainObjects: Atomic<Bool>

    /// The maximum number of reloads that remove keys.
    private static let earlierMax = 100

    /// - Parameter keyServices: Not called for a configuration without such.
    public init(
        _ configuration: EncryptionConfiguration,
        keyServices: @escaping KeyServices = { preconditionFailure("there is no service \($0.name)") }
    ) {
        self.keyServices = keyServices
        state = Mutex(State(current: configuration, table: CipherTable([configuration])))
        refusesPlainObjects = Atomic(configuration.refusesPlainObjects)
    }

    /// Uses another configuration. Keys that it lacks are only used for reading, until the process ends.
    ///
    /// - Returns: False if keys were removed too often, and the configuration is not used.
    public func use(_ configuration: EncryptionConfiguration) -> Bool {
        state.withLock { state in
            if !configuration.readsAll(of: state.current) {
                guard state.earlier.count < Self.earlierMax else { return false }
                state.earlier.insert(state.current, at: 0)
            }
            state.current = configuration
            state.table = CipherTable([configuration] + state.earlier)
            refusesPlainObjects.store(configuration.refusesPlainObjects, ordering: .relaxed)
            return true
        }
    }

    public func encrypted(_ value: [UInt8], of key: [UInt8]) throws(StoreError) -> [UInt8] {
        do throws(EncryptionFailure) { return try encrypted(value, of: key, storedAt: key) } catch {
            throw .notEncrypted(reason: "\(error)")
        }
    }

    public func decrypted(_ stored: RawSpan, of key: RawSpan) -> [UInt8]? {
        guard EncryptedValue.isEncrypted(stored) else {
            let isRefused = refusesPlainObjects.load(ordering: .relaxed) && !ciphers(of: key).readsPlainObjects
            return isRefused ? EncryptedValue.plain : nil
        }
        return decrypted(stored, by: ciphers(of: key), path: key.array)
    }

    /// Encrypts a value for another store.
    ///
    /// - Parameter path: Its key there. With aesgcm and kms, the value cannot be decrypted under another one.
    public func encrypted(
        _ value: [UInt8], of key: [UInt8], storedAt path: [UInt8]
    ) throws(EncryptionFailure) -> [UInt8] {
        try key.withRawSpan(ciphers).writer?.encrypt(value, path: path, keyServices) ?? value
    }

    /// Decrypts a value of another store. The result is as that of ``decrypted(_:of:)``.
    public func decrypted(_ stored: [UInt8], of key: [UInt8], storedAt path: [UInt8]) -> [UInt8]? {
        let ciphers = key.withRawSpan(ciphers)
        guard stored.withRawSpan({ EncryptedValue.isEncrypted($0) }) else {
            return ciphers.readsPlainObjects ? nil : EncryptedValue.plain
        }
        return stored.withRawSpan { decrypted($0, by: ciphers, path: path) }
    }

    private func decrypted(_ stored: RawSpan, by ciphers: CipherTable.Entry, path: [UInt8]) -> [UInt8]? {
        for cipher in ciphers.readers {
            if let value = cipher.decrypt(stored, path: path, keyServices) { return value }
        }
        return nil
    }

    /// Encrypts a value as another store has it: with the same key, so that the copy is as outdated.
    ///
    /// - Parameter other: The other store's encrypted value.
    public func encrypted(_ value: [UInt8], of key: [UInt8], like other: [UInt8]) -> [UInt8] {
        for cipher in key.withRawSpan(ciphers).readers where other.starts(with: cipher.prefix) {
            // What cannot be encrypted stays unreadable, as it is in the other store.
            return cipher.encrypt(value, path: key, like: other, keyServices) ?? other
        }
        return value
    }

    public func isOutdated(_ stored: RawSpan, of key: RawSpan) -> Bool {
        guard let cipher = ciphers(of: key).writer else { return EncryptedValue.isEncrypted(stored) }
        return cipher.isOutdated(stored.array, path: key.array, keyServices)
    }

    /// Returns when a key management service has been asked for the key of another store's value.
    public func learnKey(of stored: [UInt8], of key: [UInt8]) async {
        for cipher in key.withRawSpan(ciphers).readers where stored.starts(with: cipher.prefix) {
            guard let settings = cipher.service else { return }
            await keyServices(settings).learnKey(of: Array(stored.dropFirst(cipher.prefix.count)))
        }
    }

    /// The keys of the current configuration.
    package var fingerprints: EncryptionFingerprints { EncryptionFingerprints(state.withLock { $0.current }) }

    /// The ``EncryptedValue/qualifiedKeyName`` of each key in the current configuration.
    package var qualifiedKeyNames: [String] {
        state.withLock { $0.current }.ciphers.values.joined().compactMap { cipher in
            cipher?.prefix.withRawSpan { EncryptedValue($0) }?.qualifiedKeyName
        }
    }

    /// Returns the names of the current keys of an object, the encrypting one first; nil if it has never had any.
    func keyNames(of key: [UInt8]) -> [String]? {
        guard !key.withRawSpan(ciphers).readers.isEmpty else { return nil }
        let table = CipherTable([state.withLock { $0.current }])
        let entry = key.withRawSpan { table.entry(of: $0) }
        func name(_ cipher: ValueCipher?) -> String {
            cipher?.prefix.withRawSpan { EncryptedValue($0) }?.qualifiedKeyName ?? KeyUse.identity
        }
        return [name(entry.writer)] + entry.readers.map(name) + (entry.readsPlainObjects ? [KeyUse.identity] : [])
    }

    public var keyServiceState: KeyServiceState {
        let services = state.withLock { $0.current }.keyServices
        guard !services.isEmpty else { return .notNeeded }
        let problems = services.enumerated().compactMap { index, settings in
            keyServices(settings).problem.map { "kms-provider-\(index): \($0)" }
        }
        guard let first = problems.first else { return .healthy }
        return .failing(reason: problems.count == 1 ? first : "[\(problems.joined(separator: ", "))]")
    }

    public func isMissing(in stored: RawSpan, of key: RawSpan) -> Bool {
        !EncryptedValue.isEncrypted(stored) && ciphers(of: key).writer != nil
    }

    private func ciphers(of key: RawSpan) -> CipherTable.Entry { state.withLock { $0.table }.entry(of: key) }
}
