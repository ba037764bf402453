/// Why a value cannot be encrypted at the moment. It must not be stored as it is.
public struct EncryptionFailure: Error, Equatable, CustomStringConvertible {
    public let description: String

    public init(_ description: String) { self.description = description }
}
