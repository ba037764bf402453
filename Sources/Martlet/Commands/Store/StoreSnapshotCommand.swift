import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Posix
import Store
import Transport
import Wire

extension StoreCommand {
    /// `martlet store snapshot`: creates a backup of a running cluster.
    struct Snapshot: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up a running cluster to a snapshot file.",
            discussion: """
                The snapshot has everything that was committed when the command began. Any \
                member can provide it, and continues to serve requests. The file is created, or \
                replaced, when the snapshot is complete and has been verified.

                    martlet store snapshot /backups/monday.snap.gz
                    martlet store snapshot - | ssh vault "cat > monday.snap"

                The snapshot contains all objects, including Secrets: protect it accordingly. \
                It does not contain the cluster's keys and certificates: also back up pki/ of a \
                data directory. For regular backups, see --snapshot-interval of martlet serve.
                """)
        @Argument(help: "Snapshot file, compressed if it ends with .gz; a named pipe; or - for standard output.")
        var file: String
        @Flag(help: "Accept the data of a member without quorum, which may be stale. Such data replaces no file.")
        var allowStale = false
        @OptionGroup var server: ServerOption
        @Flag(help: "Print the result as JSON.") var json = false

        private static let progressInterval = Duration.seconds(2)
        /// Progress is printed only for larger snapshots.
        private static let quietBytesMax = 16 << 20

        func run() async throws {
            // First, since a named pipe waits for its reader.
            let writer = try SnapshotWriter(to: file)
            let isConfirmed = try await server.exchange(.get, "snapshot") { response in
                let isConfirmed = response.headers[SnapshotHeader.confirmed] != "false"
                if !isConfirmed { try acceptStale() }
                try await receive(response, into: writer)
                return isConfirmed
            }
            let summary = try writer.verify()
            try writer.publish()
            let report = summary.report
            var lines = ["\(file): revision \(report.revision), \(report.keys) keys, \(report.bytes) bytes"]
            lines += summary.encryptionKeys.keys.sorted().map { "It needs the encryption key \($0.printable)" }
            for line in json ? [summary.fields(isConfirmed: isConfirmed).object] : lines {
                if SnapshotWriter.isStandardOutput(file) { LogOutput.writeLine(line) } else { print(line) }
            }
        }

        private func acceptStale() throws {
            let problem = "No majority of the members answers, so this member's data may be stale"
            guard allowStale, !Files.isFile(file) || SnapshotWriter.isStandardOutput(file) else {
                throw CommandError(
                    "\(problem): use another member, or --allow-stale with the name of a new file")
            }
            LogOutput.writeLine(problem)
        }

        private func receive(_ response: HTTPClientResponse, into writer: SnapshotWriter) async throws {
            let announced = response.headers[SnapshotHeader.bytes].flatMap { Int($0) }
            let progress = Progress(interval: Self.progressInterval)
            do {
                while let chunk = try await response.body.next() {
                    try writer.append(chunk)
                    guard let announced, announced > Self.quietBytesMax else { continue }
                    progress.report("\(writer.bytes >> 20) of \(announced >> 20) MiB")
                }
            } catch let error as RequestBodyError {
                throw CommandError(
                    "the server broke the snapshot off after \(writer.bytes) bytes "
                        + "(\(error)): take it again, or from another member")
            } catch {
                throw CommandError("\(error)")
            }
        }
    }

    /// `martlet store verify`: checks a backup or a stopped member's files.
    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check a snapshot or the store of a stopped member for damage.",
            discussion: """
                Prints a summary of the contents, and the keys that they need. If there is \
                damage, prints file, offset and reason, and exits with status 1.

                    martlet store verify /backups/monday.snap
                    martlet store verify martlet-data
                """)
        @Argument(help: "Snapshot file, or data directory of a stopped member.")
        var path: String
        @Option(help: "EncryptionConfiguration file. The check fails unless it decrypts every object.")
        var encryptionProviderConfig: String?
        @Flag(help: "Print the summary or the damage as JSON.") var json = false

        func run() async throws {
            let encryption = try await EncryptionFile(path: encryptionProviderConfig)?.startedEncryption()
            do throws(LogProblem) {
                let summary = try SnapshotSummary(SnapshotFile.open(path), decryptingWith: encryption)
                guard summary.missingKeys.isEmpty else {
                    throw LogProblem(
                        .unusable, path,
                        "objects with these keys cannot be decrypted: \(summary.missingKeys.joined(separator: ", "))",
                        remedy: "Add the keys from the time of the snapshot to --encryption-provider-config")
                }
                if json { return print(summary.fields(isConfirmed: nil).object) }
                print("\(path): whole and undamaged")
                for line in TextTable.lines(summary.rows) { print("  \(line.printable)") }
            } catch {
                if json { print(error.fields.object) }
                throw error
            }
        }
    }
}

extension SnapshotSummary {
    fileprivate var rows: [[String]] {
        var rows = report.rows
        for (name, count) in encryptionKeys.sorted(by: <) {
            rows.append(["needs encryption key", "\(name), for \(count) \(count == 1 ? "object" : "objects")"])
        }
        guard let clusterKeys else { return rows }
        return rows + [["needs pki/ca.key", clusterKeys.authority], ["needs pki/sa.key", clusterKeys.serviceAccount]]
    }

    fileprivate func fields(isConfirmed: Bool?) -> JSONFields {
        var fields = report.fields(isConfirmed: isConfirmed)
        fields.add("encryptionKeys", json: JSONFields.list(encryptionKeys.keys.sorted().map(JSONFields.quoted)))
        if let clusterKeys {
            fields.add("caKey", clusterKeys.authority)
            fields.add("serviceAccountKey", clusterKeys.serviceAccount)
        }
        return fields
    }
}

extension LogReport {
    /// Names and values for users.
    var rows: [[String]] {
        var rows = [["cluster", "\(cluster)"]]
        if let takenAt { rows.append(["taken", takenAt.asTime]) }
        rows += members.map { member in
            let name = member.name.isEmpty ? "\(member.number)" : member.name
            return [
                "member",
                name + (member.isVoter ? "" : ", learner")
                    + (member.peerAddress.isEmpty ? "" : " at \(member.peerAddress)")
                    + (member.number == me ? " (wrote this log)" : ""),
            ]
        }
        return rows + [
            ["segments", "\(segments)"], ["bytes", "\(bytes)"], ["records", "\(records)"],
            ["keys", "\(keys)"], ["bytes of keys and values", "\(liveBytes)"],
            ["revision", "\(revision)"],
            ["compacted revision", "\(compacted)"], ["committed index", "\(committedIndex)"],
            ["last index", "\(lastIndex)"], ["last entry's term", "\(lastTerm)"],
            ["term", "\(term)"],
        ]
    }

    func fields(isConfirmed: Bool?) -> JSONFields {
        var fields = JSONFields()
        fields.add("whole", true)
        if let isConfirmed { fields.add("confirmed", isConfirmed) }
        fields.add("cluster", "\(cluster)")
        fields.add("me", "\(me)")
        if let takenAt { fields.add("taken", takenAt.asTime) }
        fields.add(
            "members",
            json: JSONFields.list(
                members.map { member in
                    var fields = JSONFields()
                    fields.add("id", "\(member.number)")
                    fields.add("name", member.name)
                    fields.add("peer", member.peerAddress)
                    fields.add("voter", member.isVoter)
                    return fields.object
                }))
        let numbers = [
            ("segments", segments), ("bytes", bytes), ("records", records), ("keys", keys),
            ("liveBytes", liveBytes),
        ]
        for (name, number) in numbers { fields.add(name, number) }
        fields.add("revision", revision.number)
        fields.add("compactedRevision", compacted.number)
        fields.add("committedIndex", committedIndex)
        fields.add("lastIndex", lastIndex)
        fields.add("lastTerm", lastTerm)
        fields.add("term", term)
        return fields
    }
}

extension LogProblem {
    var fields: JSONFields {
        var fields = JSONFields()
        fields.add("whole", false)
        fields.add("damaged", kind == .damaged)
        fields.add("file", file)
        if let offset { fields.add("offset", offset) }
        fields.add("reason", reason)
        fields.add("remedy", remedy)
        return fields
    }
}

extension Int64 {
    /// Formats seconds since 1970 as a date and time in UTC.
    fileprivate var asTime: String { Timestamp(seconds: self, nanoseconds: 0).rfc3339 }
}
