public import APIErrors
import Kubernetes
public import Wire

/// Replaces the provisional resourceVersions that the writes of a transaction have returned.
public struct StoredVersions: Sendable {
    private let stored: @Sendable (ResourceVersion) -> ResourceVersion

    public init(_ stored: @escaping @Sendable (ResourceVersion) -> ResourceVersion) { self.stored = stored }

    /// Returns the result of a write with the resourceVersion at which it is stored.
    public func applied(to object: Message) -> Message {
        guard let provisional = ResourceVersion(object.objectMeta.resourceVersion) else { return object }
        var object: Message = object
        object.objectMeta.resourceVersion = stored(provisional).text
        return object
    }
}

extension APIClient {
    public func transaction(_ work: () async -> Void) async -> StoredVersions? { nil }

    /// Makes a write. If the server has a transaction for it, `companions` adds writes that depend on it.
    ///
    /// - Parameter write: Is repeated alone if the transaction is not stored.
    /// - Returns: Also the versions of the transaction; nil if only `write` is stored.
    public func send<Answer: Sendable>(
        _ write: () async throws(APIError) -> Answer, with companions: () async -> Void
    ) async throws(APIError) -> (answer: Answer, versions: StoredVersions?) {
        var result: Result<Answer, APIError>?
        let versions: StoredVersions? = await transaction {
            result = await Result(of: write)
            if case .success? = result { await companions() }
        }
        guard let result, result.isFinal(isStored: versions != nil) else { return (try await write(), nil) }
        return (try result.get(), versions)
    }

    /// Makes independent writes in one transaction, or else concurrently, and returns their results in order.
    public func send<Item: Sendable>(
        each items: [Item], _ write: @escaping @Sendable (Item) async throws(APIError) -> Message
    ) async -> [Result<Message, APIError>] {
        var results: [Result<Message, APIError>?] = Array(repeating: nil, count: items.count)
        let versions: StoredVersions? = await transaction {
            for index in items.indices {
                results[index] = await Result(of: { () async throws(APIError) in try await write(items[index]) })
            }
        }
        return await withTaskGroup(of: (Int, Result<Message, APIError>).self) { [results] group in
            var all: [Result<Message, APIError>?] = results
            for (index, item) in items.enumerated() {
                if let result = results[index], result.isFinal(isStored: versions != nil) {
                    all[index] = result.map { versions?.applied(to: $0) ?? $0 }
                } else {
                    group.addTask { (index, await Result(of: { () async throws(APIError) in try await write(item) })) }
                }
            }
            for await (index, result) in group { all[index] = result }
            return all.compactMap { $0 }
        }
    }
}

extension Result where Failure == APIError {
    fileprivate init(of request: () async throws(APIError) -> Success) async {
        do throws(APIError) { self = .success(try await request()) } catch { self = .failure(error) }
    }

    /// Whether a write of a transaction does not have to be sent again.
    fileprivate func isFinal(isStored: Bool) -> Bool {
        switch self {
        case .success: isStored
        case .failure(let error): error.trigger != .transaction
        }
    }
}
