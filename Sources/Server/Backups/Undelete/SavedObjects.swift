import Registry
import Store
import StoreCore
import Wire

/// The objects of a snapshot.
final class SavedObjects {
    private let contents: LogContents

    init(_ snapshot: OfflineLog) throws(LogProblem) {
        try snapshot.checkChecksum()
        contents = try snapshot.contents()
    }

    func keys() throws(LogProblem) -> [EntryKey] {
        var keys: [EntryKey] = []
        try forEach { key, _ in keys.append(key) }
        return keys
    }

    func values(of keys: Set<EntryKey>) throws(LogProblem) -> [EntryKey: [UInt8]] {
        var values: [EntryKey: [UInt8]] = [:]
        try forEach { key, value in if keys.contains(key) { values[key] = [UInt8](value) } }
        return values
    }

    /// Returns the outlines of objects, without their current state. The server reads the encrypted ones.
    func inspect(
        with client: UndeleteClient, where isWanted: (EntryKey) -> Bool
    ) async throws -> [EntryKey: EntryState] {
        var inspections: [EntryKey: EntryState] = [:]
        var encrypted: [SnapshotEntry] = []
        try forEach { key, value in
            guard isWanted(key) else { return }
            let bytes = [UInt8](value)
            guard EncryptedValue(value) == nil else { return encrypted.append(SnapshotEntry(key, value: bytes)) }
            var inspection = EntryState()
            do throws(ProtobufError) { inspection.saved = try ObjectOutline(bytes, at: key) } catch {
                inspection.problem = "it cannot be decoded: \(error)"
            }
            inspections[key] = inspection
        }
        for (key, inspection) in try await client.inspect(encrypted) {
            inspections[key] = inspection
            inspections[key]?.live = nil
        }
        return inspections
    }

    private func forEach(_ body: (EntryKey, RawSpan) -> Void) throws(LogProblem) {
        try contents.forEachEntry(in: .prefix(Array(EntryKey.prefix.utf8))) { key, value, _ in
            if let key = EntryKey([UInt8](key)) { body(key, value) }
        }
    }
}
