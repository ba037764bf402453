import API
import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Encodings
import PKI
import Posix
import Registry
import Store
import StoreCore
import Wire

extension StoreCommand {
    /// `martlet store dump`: prints the contents of a backup or of a stopped member's store.
    struct Dump: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Print the contents of a snapshot or of a stopped member's store.",
            discussion: """
                By default, prints a table with one row for each key, ordered by key:

                    martlet store dump backup.snap --prefix /registry/default/core/configmaps/
                    martlet store dump martlet-data --values --json | jq .object.metadata.name

                --values prints Kubernetes objects as JSON, and other values as base64. The \
                output includes Secrets. For values that the server has encrypted, the name of \
                the encryption key is printed instead, unless --encryption-provider-config has \
                that key. --log prints the records of the log, for debugging.
                """)
        @Argument(help: "Snapshot file, or data directory of a stopped member.")
        var path: String
        @Option(help: "Print only keys with this prefix.") var prefix = ""
        @Option(help: "Print the contents at this revision. Default: the newest one.") var revision: Int64?
        @Flag(help: "Print only keys, one per line.") var keys = false
        @Flag(help: "Print values too.") var values = false
        @Option(help: "EncryptionConfiguration file with which --values decrypts objects.")
        var encryptionProviderConfig: String?
        @Flag(help: "Print the records of the log instead of keys.") var log = false
        @Flag(help: "Print one JSON object per line.") var json = false

        func validate() throws {
            let flags = [("--keys", keys), ("--values", values), ("--log", log)].filter(\.1)
            guard flags.count < 2 else {
                throw ValidationError("\(flags[0].0) and \(flags[1].0) exclude each other")
            }
            guard values || encryptionProviderConfig == nil else {
                throw ValidationError("--encryption-provider-config needs --values")
            }
            guard !log || (prefix.isEmpty && revision == nil) else {
                throw ValidationError("--prefix and --revision are for keys, not for --log")
            }
        }

        func run() async throws {
            let encryption = try await EncryptionFile(path: encryptionProviderConfig)?.startedEncryption()
            let contents = try SnapshotFile.open(path).contents(takesAll: !log)
            var output = LineOutput()
            do {
                if log { try printLog(contents, &output) } else { try printKeys(contents, encryption, &output) }
                try output.flush()
            } catch let error as FileError {
                throw CommandError("\(error)")
            }
        }

        // MARK: Keys

        private func printKeys(
            _ contents: borrowing LogContents, _ encryption: EncryptionAtRest?, _ output: inout LineOutput
        ) throws {
            let range = prefix.isEmpty ? KeyRange.all : .prefix(Array(prefix.utf8))
            let at = revision.map { Revision($0) }
            var widths = KeyRow.titles.map(\.count)
            let isTable = !keys && !json
            if isTable {
                // Reads the entries twice, so that they need not be kept in memory.
                try contents.forEachEntry(in: range, at: at) { key, value, version in
                    let row = KeyRow.words(key, value, version)
                    for (place, word) in row.enumerated() {
                        widths[place] = max(widths[place], word.count)
                    }
                }
                try output.line(TextTable.line(KeyRow.titles, widths: widths))
            }
            let objects = try StoredObjects(contents, at: at, encryption: encryption)
            var failure: FileError?
            try contents.forEachEntry(in: range, at: at) { key, value, version in
                guard failure == nil else { return }
                do throws(FileError) {
                    if json {
                        try output.line(jsonLine(key, value, version, objects))
                    } else if keys {
                        try output.line(key.text)
                    } else {
                        try output.line(
                            TextTable.line(KeyRow.words(key, value, version), widths: widths))
                        if values { try output.line(objects.shown(value, of: key)) }
                    }
                } catch { failure = error }
            }
            if let failure { throw failure }
        }

        private func jsonLine(
            _ key: RawSpan, _ value: RawSpan, _ version: EntryVersion, _ objects: StoredObjects
        ) -> String {
            var fields = JSONFields()
            fields.add("key", key.text)
            guard !keys else { return fields.object }
            fields.add("createRevision", version.createRevision.number)
            fields.add("modRevision", version.modRevision.number)
            fields.add("version", version.version)
            fields.add("bytes", value.byteCount)
            guard values else { return fields.object }
            fields.add("value", Base64.encode([UInt8](value)))
            if let encrypted = EncryptedValue(value) {
                fields.add("encryptedBy", encrypted.provider)
                fields.add("keyName", encrypted.keyName)
            }
            if let object = objects.json(value, of: key) { fields.add("object", json: object) }
            return fields.object
        }

        // MARK: Records

        private func printLog(
            _ contents: borrowing LogContents, _ output: inout LineOutput
        ) throws {
            let committed = contents.committedIndex
            if !json { try output.line(TextTable.line(RecordRow.titles, widths: RecordRow.widths)) }
            var failure: FileError?
            try contents.forEachRecord { record, isVoid in
                guard failure == nil else { return }
                let row = RecordRow(record, isVoid: isVoid, committed: committed)
                do throws(FileError) {
                    try output.line(
                        json ? row.json : TextTable.line(row.words, widths: RecordRow.widths))
                } catch { failure = error }
            }
            if let failure { throw failure }
        }
    }
}

/// Formats a key as a row of the table.
private enum KeyRow {
    static let titles = ["KEY", "VERSION", "MOD REVISION", "BYTES"]

    static func words(_ key: RawSpan, _ value: RawSpan, _ version: EntryVersion) -> [String] {
        [key.text, "\(version.version)", "\(version.modRevision)", "\(value.byteCount)"]
    }
}

/// Formats a record as a row of the table.
private struct RecordRow {
    static let titles = [
        "INDEX", "TERM", "KIND", "SEGMENT", "OFFSET", "BYTES", "COMMITTED", "REVISION", "CHANGES",
    ]
    /// Sufficient for typical values; rows with longer ones are wider.
    static let widths = [10, 6, 14, 8, 9, 9, 9, 10, 7]

    private let record: ListedRecord
    /// Whether an entry is committed; empty for other records.
    private let state: String

    init(_ record: ListedRecord, isVoid: Bool, committed: UInt64) {
        self.record = record
        state = !record.isEntry ? "" : isVoid ? "void" : record.index <= committed ? "yes" : "no"
    }

    var words: [String] {
        [
            "\(record.index)", "\(record.term)", record.kind.name, "\(record.segment)",
            "\(record.offset)", "\(record.bytes)", state,
            record.revision.map { "\($0)" } ?? "", record.changes.map { "\($0)" } ?? "",
        ]
    }

    var json: String {
        var fields = JSONFields()
        fields.add("index", record.index)
        fields.add("term", record.term)
        fields.add("kind", record.kind.name)
        fields.add("segment", record.segment)
        fields.add("offset", record.offset)
        fields.add("bytes", record.bytes)
        if record.isEntry { fields.add("committed", state) }
        fields.add("knownCommittedIndex", record.committed)
        if let revision = record.revision { fields.add("revision", revision.number) }
        if let changes = record.changes { fields.add("changes", changes) }
        return fields.object
    }
}

extension RawSpan {
    /// The bytes of a key as text.
    var text: String { String(decoding: [UInt8](self), as: UTF8.self) }
}
