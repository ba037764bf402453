import APIErrors
import Synchronization
import Wire

/// Converts objects with the webhook in their definition.
protocol ObjectConverter: Sendable {
    /// - Parameters:
    ///   - objects: Custom objects of one version of `kind`.
    ///   - type: The type of the requested version.
    /// - Returns: The objects converted to `type`, in the same order, with the same metadata except for labels and
    ///   annotations.
    func convert(
        _ objects: [Message], to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> [Message]
}

/// The converter that a registry uses.
final class CurrentConverter: Sendable {
    private let current = Mutex<(any ObjectConverter)?>(nil)

    func use(_ converter: any ObjectConverter) { current.withLock { $0 = converter } }

    /// As ``ObjectConverter/convert(_:to:of:)``.
    func convert(
        _ objects: [Message], to type: MessageType, of kind: CustomKind
    ) async throws(APIError) -> [Message] {
        guard let converter = current.withLock({ $0 }) else {
            let version = objects.first?.type.apiVersion ?? ""
            throw .internalError(
                "conversion webhook for \(version), Kind=\(type.kind) failed: "
                    + "webhooks cannot be called")
        }
        let converted = try await converter.convert(objects, to: type, of: kind)
        guard converted.count == objects.count else {
            throw .internalError("a conversion returned \(converted.count) objects, not \(objects.count)")
        }
        return converted
    }
}
