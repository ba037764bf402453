import FoundationEssentials
import KubeClient
import Registry
import Transport
import Wire

/// The two requests of an undelete.
struct UndeleteClient: Sendable {
    let connection: ClusterConnection

    private static let responseBytesMax: Int = 64 << 20
    private static let retriesMax: Int = 10

    /// Returns the first entries that fit into one request; at least one.
    static func fitting(_ entries: ArraySlice<SnapshotEntry>) -> ArraySlice<SnapshotEntry> {
        var bytes = 0
        // The margins are for keys, and for the Namespace that a dry run adds.
        let count = entries.prefix(SnapshotEntry.countMax - 1).prefix { entry in
            bytes += entry.value.count + 512
            return bytes < InputLimits.objectBytesMax - (300 << 10)
        }.count
        return entries.prefix(max(1, count))
    }

    func inspect(_ entries: [SnapshotEntry]) async throws -> [EntryKey: EntryState] {
        var inspections: [EntryKey: EntryState] = [:]
        var rest = entries[...]
        while !rest.isEmpty {
            let part = Self.fitting(rest)
            rest = rest.dropFirst(part.count)
            let (status, body) = try await post("/inspect", part)
            guard status == 200 else { throw Self.failure(status, body) }
            for (entry, found) in zip(part, try JSONDecoder().decode([EntryState].self, from: body)) {
                inspections[entry.key] = found
            }
        }
        return inspections
    }

    /// Returns the objects that exist.
    func live(_ keys: some Sequence<EntryKey>) async throws -> [EntryKey: ObjectOutline] {
        try await inspect(keys.map { SnapshotEntry($0) }).compactMapValues(\.live)
    }

    /// Creates all of the objects or none.
    func create(_ entries: [SnapshotEntry], isDryRun: Bool) async throws -> UndeleteResult {
        let (status, body) = try await post(isDryRun ? "?dryRun=All" : "", entries[...])
        switch status {
        case 200: return try JSONDecoder().decode(UndeleteResult.self, from: body)
        case 413, 504: return .rejected(index: nil, code: status, message: Self.failure(status, body).description)
        default: throw Self.failure(status, body)
        }
    }

    private func post(_ suffix: String, _ entries: ArraySlice<SnapshotEntry>) async throws -> (Int, Data) {
        let request = HTTPClientRequest(
            .post, "/martlet/store/undelete" + suffix,
            headers: ["accept": "application/json", "content-type": "application/octet-stream"],
            body: SnapshotEntry.body(of: entries))
        var retries = 0
        while true {
            do {
                let response = try await connection.send(request)
                let body = try await response.body.collect(upTo: Self.responseBytesMax)
                guard response.status == 429, retries < Self.retriesMax else { return (response.status, Data(body)) }
            } catch {
                throw BackupError("\(connection.config.host):\(connection.config.port) does not respond: \(error)")
            }
            retries += 1
            try await Task.sleep(for: .seconds(1))
        }
    }

    private static func failure(_ status: Int, _ body: Data) -> BackupError {
        struct Status: Decodable { let message: String }
        guard status != 404 else {
            return BackupError("this server cannot undelete objects: connect to a current version of Martlet")
        }
        // A proxy's response is no Status.
        let message = try? JSONDecoder().decode(Status.self, from: body).message
        return BackupError(message ?? "the server responded with status \(status)")
    }
}
