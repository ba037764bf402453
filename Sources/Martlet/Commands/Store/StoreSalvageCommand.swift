import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Glibc
import Posix
import Store
import StoreCore

extension StoreCommand {
    /// `martlet store salvage`: creates a usable log from the readable parts of a damaged one.
    struct SalvageLog: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "salvage",
            abstract: "Create a new log from the readable parts of a single member's damaged log.",
            discussion: """
                Use this command if the server does not start because its log is damaged, no \
                other member has the log, and no snapshot is recent enough. The command lists \
                the keys that are lost, and asks for confirmation before it changes anything:

                    martlet store salvage --data-dir martlet-data
                    martlet serve --data-dir martlet-data

                Every record with a valid checksum is kept, and a single flipped bit is \
                corrected. An object whose newest version is damaged returns to its newest \
                readable version. Deleted objects stay deleted. Damage in outdated data has no \
                effect. New revisions are much higher than before, and earlier ones cannot be \
                read: watchers must relist.

                If the command cannot determine all lost changes, it says so and exits with \
                status 1, even after it has created the new log. Any object may then be missing \
                or outdated, and a deleted one may exist again.

                No file is deleted. The old log is moved to log/before-salvage-N in the data \
                directory, which verify, dump and salvage can read. The new log is checked \
                before it replaces the old one in a single step. The disk needs space for both.

                In a cluster of three or more members, a single damaged member rejoins when it \
                is started. If a majority is damaged, salvage one member and let the others \
                join it.
                """)
        @Option(help: "Data directory of the member, which must be stopped.")
        var dataDir = "martlet-data"
        @OptionGroup var bump: RevisionBump
        @Flag(help: "Do not ask for confirmation.") var yes = false
        @Flag(help: "Print the report as JSON. Without --yes, nothing is changed.") var json = false

        private static let progressInterval = Duration.seconds(2)
        /// Progress is printed only for more segments than this.
        private static let quietReadsMax = 16

        func run() async throws {
            let bumpRevision = try bump.count()
            defer { DataOwner.adopt(dataDir) }
            let path = Files.exists(dataDir + "/log") ? dataDir + "/log" : dataDir
            let progress = Progress(interval: Self.progressInterval)
            let salvage = try Salvage(directory: path) { done, total in
                if total > Self.quietReadsMax { progress.report("read \(100 * done / total) %") }
            }
            let report = salvage.report
            guard report.problem != nil else {
                if json { return print(report.fields(of: nil).object) }
                return print("\(path): whole, and starts; nothing to do")
            }
            if json, !yes {
                print(report.fields(of: nil).object)
                return try report.checkIsComplete(outcome: "Nothing was changed")
            }
            if !json { for line in report.explanation { print(line) } }
            guard yes || isWanted() else {
                throw CommandError("Nothing was changed")
            }
            let made = try salvage.run(skipping: bumpRevision) { done, total in
                if done < total { progress.report("\(done) of about \(total) keys") }
            }
            try ServedRecord.acceptNewStore(in: dataDir)
            if json { print(report.fields(of: made).object) } else { describe(made, in: path) }
            try report.checkIsComplete(outcome: "The new log was created")
        }

        private func describe(_ made: Salvage.Made, in path: String) {
            print("\(path): \(made.keys) keys, revision \(made.revision), cluster \(made.cluster)")
            print("What was there before is kept in \(made.aside)")
            print(
                "Start it with: martlet serve --data-dir \(dataDir), and --name and --peer-listen "
                    + "if others are to join")
        }

        private func isWanted() -> Bool {
            print("Make a log of what is left? Type yes: ", terminator: "")
            fflush(nil)
            return readLine() == "yes"
        }
    }
}

extension SalvageReport {
    /// Largest number of keys that are printed for users.
    private static let keysShownMax = 100

    /// Fails unless the report names every key that has lost a change.
    fileprivate func checkIsComplete(outcome: String) throws(CommandError) {
        guard mayHideMore else { return }
        throw CommandError(
            "\(outcome), and it is unknown which changes are lost: compare the objects with your last snapshot "
                + "(martlet store dump), or apply your manifests again")
    }

    fileprivate var explanation: [String] {
        var lines: [String] = []
        if let problem { lines.append("\(problem.place): \(problem.reason).") }
        for (number, place) in places.enumerated() {
            lines += ["", "\(number + 1). \(place.text)", "   \(place.outcome)"]
        }
        if !keys.isEmpty { lines += [""] + keyLines }
        lines.append("")
        lines.append(
            "What is left: \(keysLeft) keys, up to revision \(revision)."
                + (losesNothing ? " That is all there was." : ""))
        if keysKeptDeleted > 0 {
            lines.append("Keys that were deleted in a damaged place, and stay so: \(keysKeptDeleted).")
        }
        if mayHideMore {
            lines.append(
                "What is lost: unknown. Objects that are not listed here may be missing or outdated, and deleted "
                    + "ones may exist again.")
        }
        if members.count > 1 { lines += [""] + memberLines }
        return lines
    }

    private var keyLines: [String] {
        let rows = keys.prefix(Self.keysShownMax).map { key -> [String] in
            let left = key.left.map { "\($0)" } ?? "gone"
            let place = key.place.map { "\($0 + 1)" } ?? ""
            return [String(decoding: key.key, as: UTF8.self), "\(key.lost)", left, place]
        }
        let lines = TextTable.lines([["KEY", "LOST REVISION", "LEFT", "PLACE"]] + rows)
        guard keysLost > rows.count else { return lines }
        return lines + ["... and \(keysLost - rows.count) more; --json names up to 10000"]
    }

    private var memberLines: [String] {
        TextTable.lines(
            [["NAME", "ROLE", "PEER", "ID"]]
                + members.map { member in
                    [
                        member.name, member.isVoter ? "voter" : "learner", member.peerAddress,
                        "\(member.number)" + (member.number == me ? " (this one)" : ""),
                    ]
                }) + [
                "If another member can be started, do not do this: it has all of it. Else this "
                    + "one will be the only member, and the others must not be started again "
                    + "with their data."
            ]
    }

    /// - Parameter made: What was done; nil if nothing was.
    fileprivate func fields(of made: Salvage.Made?) -> JSONFields {
        var fields = JSONFields()
        fields.add("whole", problem == nil)
        fields.add("done", made != nil)
        fields.add("losesNothing", losesNothing)
        fields.add("mayHideMore", mayHideMore)
        fields.add("places", json: JSONFields.list(places.map(\.fields.object)))
        fields.add("keys", json: JSONFields.list(keys.map(\.fields.object)))
        let numbers = [("keysLost", keysLost), ("keysKeptDeleted", keysKeptDeleted), ("keysLeft", keysLeft)]
        for (name, number) in numbers { fields.add(name, number) }
        fields.add("revision", made?.revision.number ?? revision.number)
        if let made {
            fields.add("cluster", "\(made.cluster)")
            fields.add("aside", made.aside)
        }
        return fields
    }
}

extension SalvageReport.Place {
    fileprivate var text: String {
        guard let range else { return "\(file): \(reason)." }
        var words = kinds.isEmpty ? [] : [Set(kinds).map(\.name).sorted().joined(separator: ", ")]
        if let revisions {
            let (first, last) = (revisions.lowerBound, revisions.upperBound)
            words.append(first == last ? "revision \(first)" : "revisions \(first) to \(last)")
        }
        let what = words.isEmpty ? "" : " (\(words.joined(separator: "; ")))"
        let size = range.isEmpty ? "" : ", \(range.count) bytes"
        return "\(file), offset \(range.lowerBound)\(size): \(reason)\(what)."
    }

    fileprivate var outcome: String {
        if isRepaired { return "One bit was flipped, and is known: nothing is lost." }
        var sentences: [String] = []
        if keys == 1 { sentences.append("One key loses its newest change.") }
        if keys > 1 { sentences.append("\(keys) keys lose their newest change.") }
        if mayHideMore { sentences.append("It is unknown what else was changed here.") }
        return sentences.isEmpty ? "Nothing is lost." : sentences.joined(separator: " ")
    }

    fileprivate var fields: JSONFields {
        var fields = JSONFields()
        fields.add("file", file)
        if let range {
            fields.add("offset", range.lowerBound)
            fields.add("bytes", range.count)
        }
        fields.add("reason", reason)
        fields.add("repaired", isRepaired)
        fields.add(
            "records", json: JSONFields.list(kinds.map { JSONFields.quoted($0.name) }))
        if let revisions {
            fields.add("firstRevision", revisions.lowerBound.number)
            fields.add("lastRevision", revisions.upperBound.number)
        }
        fields.add("keysLost", keys)
        fields.add("mayHideMore", mayHideMore)
        return fields
    }
}

extension SalvageReport.Key {
    fileprivate var fields: JSONFields {
        var fields = JSONFields()
        fields.add("key", String(decoding: key, as: UTF8.self))
        fields.add("lostRevision", lost.number)
        if let left { fields.add("leftRevision", left.number) }
        if let place { fields.add("place", place) }
        return fields
    }
}
