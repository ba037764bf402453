/// Encrypts and decrypts values with data keys that a key management service protects: a provider `kms`.
///
/// The methods that are not asynchronous may wait for the service, if they meet a data key for the first time.
public protocol KeyService: Sendable {
    /// - Parameter path: Of the value in the store. It cannot be decrypted under another one.
    /// - Throws: Why there is no data key for new values.
    func encrypt(_ value: [UInt8], path: [UInt8]) throws(EncryptionFailure) -> [UInt8]

    /// Encrypts with the data key of another value; returns nil if the service does not decrypt that key.
    func encrypt(_ value: [UInt8], path: [UInt8], like other: [UInt8]) -> [UInt8]?

    /// Returns nil if the service does not decrypt the data key, or the value was changed.
    func decrypt(_ encrypted: [UInt8], path: [UInt8]) -> [UInt8]?

    /// Whether a new value would be encrypted under another key of the service.
    func isOutdated(_ encrypted: [UInt8]) -> Bool

    /// Asks for the data key of a value. Waits for the response, unless the service is known to fail.
    func learnKey(of encrypted: [UInt8]) async

    /// Why the service cannot be used; nil if it can.
    var problem: String? { get }
}

/// What an EncryptionConfiguration says about a key management service.
public struct KeyServiceSettings: Sendable, Hashable {
    public var name: String
    /// The path of its Unix domain socket.
    public var socketPath: String
    /// Of each call.
    public var timeout: Duration

    public init(name: String, socketPath: String, timeout: Duration) {
        (self.name, self.socketPath, self.timeout) = (name, socketPath, timeout)
    }
}
