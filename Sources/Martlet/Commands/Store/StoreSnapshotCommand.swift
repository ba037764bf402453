import ArgumentParser
import ControlPlane
import Posix
import Store
import Transport

extension StoreCommand {
    /// `martlet store snapshot`: creates a backup of a running cluster.
    struct Snapshot: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up a running cluster to a snapshot file.",
            discussion: """
                The snapshot has everything that was committed when the command began. Any
                member can provide it, and continues to serve requests. The file is created, or
                replaced, when the snapshot is complete and has been verified.

                    martlet store snapshot /backups/monday.snap

                The snapshot contains all objects, including Secrets: protect it accordingly.
                It does not contain the cluster's keys and certificates: also back up pki/ of a
                data directory.
                """)
        @Argument(help: "Snapshot file to create.") var file: String
        @OptionGroup var server: ServerOption
        @Flag(help: "Print the result as JSON.") var json = false

        private static let progressInterval = Duration.seconds(2)
        /// Progress is printed only for larger snapshots.
        private static let quietBytesMax = 16 << 20

        func run() async throws {
            let (report, isConfirmed) = try await server.exchange(.get, "snapshot") { response in
                try await receive(response)
            }
            if !isConfirmed {
                LogOutput.writeLine(
                    "No majority of the members answers, so this is what this member knows: others "
                        + "may have acknowledged more.")
            }
            guard !json else { return print(report.fields(isConfirmed: isConfirmed).object) }
            print(
                "\(file): revision \(report.revision), \(report.keys) keys, \(report.bytes) bytes")
        }

        private func receive(_ response: HTTPClientResponse) async throws -> (LogReport, Bool) {
            let announced = response.headers[SnapshotHeader.bytes].flatMap { Int($0) }
            let progress = Progress(interval: Self.progressInterval)
            let arriving = try IncomingBackup(file)
            do {
                while let chunk = try await response.body.next() {
                    try arriving.append(chunk)
                    guard let announced, announced > Self.quietBytesMax else { continue }
                    progress.report("\(arriving.bytes >> 20) of \(announced >> 20) MiB")
                }
            } catch let error as RequestBodyError {
                arriving.discard()
                throw StoreCommandError(
                    description: "the server broke the snapshot off after \(arriving.bytes) bytes "
                        + "(\(error)): take it again, or from another member")
            } catch {
                arriving.discard()
                throw error
            }
            return (
                try arriving.keep(), response.headers[SnapshotHeader.confirmed] != "false"
            )
        }
    }

    /// `martlet store verify`: checks a backup or a stopped member's files.
    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Check a snapshot or the store of a stopped member for damage.",
            discussion: """
                Prints a summary of the contents. If there is damage, prints file, offset and
                reason, and exits with status 1. Changes nothing.

                    martlet store verify /backups/monday.snap
                    martlet store verify martlet-data
                """)
        @Argument(help: "Snapshot file, or data directory of a stopped member.")
        var path: String
        @Flag(help: "Print the summary or the damage as JSON.") var json = false

        func run() async throws {
            do throws(LogProblem) {
                let report = try OfflineLog.open(path).verify()
                if json { return print(report.fields(isConfirmed: nil).object) }
                print("\(path): whole")
                for line in TextTable.lines(report.rows) { print("  \(line)") }
            } catch {
                if json { print(error.fields.object) }
                throw error
            }
        }
    }
}

extension LogReport {
    /// Always 0. Programs written for earlier versions, in which keys could have leases, still read this field.
    static let leases = 0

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
                    + (member.number == me ? ", whose log it is" : ""),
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
            ("liveBytes", liveBytes), ("leases", Self.leases),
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
