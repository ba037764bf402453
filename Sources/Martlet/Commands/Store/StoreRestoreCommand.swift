import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Glibc
import Joining
import Posix
import Store

extension StoreCommand {
    /// `martlet store restore`: creates a new cluster from a backup.
    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create the store of a new cluster from a snapshot.",
            discussion: """
                The data directory must not contain a store. The new cluster has one member:

                    martlet store restore backup.snap --data-dir martlet-data
                    martlet serve --data-dir martlet-data

                For several members, start this one with --name and --peer-listen instead of \
                --initial-cluster. Then add the others with empty data directories:

                    martlet store member add n2

                Messages from members of the old cluster are rejected. New revisions are much \
                higher than the snapshot's, since clients may have seen later ones, and earlier \
                ones cannot be read: watchers must relist. Copy the old pki/ into the data \
                directory before the first start: the server does not start with other keys, or \
                without them.
                """)
        @Argument(help: "Snapshot file, compressed or not; - for standard input.") var file: String
        @Option(help: "Data directory of the new member. The store is in its subdirectory log/.")
        var dataDir = "martlet-data"
        @Option(help: "Name of this member in --initial-cluster. Default: the host name.")
        var name: String?
        @Option(
            help:
                "Members that are each restored from this snapshot: n1=https://10.0.0.1:6480,n2=... Prefer member add.")
        var initialCluster: String?
        @Option(help: "Cluster token, the same for all members.")
        var initialClusterToken = ""
        @OptionGroup var bump: RevisionBump

        private static let progressInterval = Duration.seconds(2)

        func run() async throws {
            let bumpRevision = try bump.count()
            defer { DataOwner.adopt(dataDir) }
            let founders = try founders()
            let progress = Progress(interval: Self.progressInterval)
            do throws(FileError) { try Files.makeDirectory(dataDir) } catch {
                throw SettingError("--data-dir", "\(error)")
            }
            guard !Files.isDirectory(file) else { throw CommandError("\(file) is a directory: name a snapshot file") }
            let snapshot = try SnapshotFile.open(file, scratch: dataDir)
            let summary = try SnapshotSummary(snapshot)
            let made = try Restoration(
                initialMembers: founders.map {
                    .init(name: $0.name, peerAddress: $0.address.description)
                },
                name: name ?? Settings.hostName, token: initialClusterToken,
                revisionsSkipped: bumpRevision
            ).run(from: snapshot, to: dataDir + "/log") { done, total in
                if done < total { progress.report("\(done) of about \(total) keys") }
            }
            print(
                "\(dataDir)/log: \(made.keys) keys, revision \(made.revision), "
                    + "cluster \(made.cluster)")
            try ServedRecord.acceptRestore(
                in: dataDir, isEncrypted: !summary.encryptionKeys.isEmpty, keys: summary.clusterKeys)
            let keys = summary.encryptionKeys.keys.sorted().joined(separator: ", ")
            print(next(founders) + (keys.isEmpty ? "" : " --encryption-provider-config FILE"))
            if !keys.isEmpty { print("FILE must have these encryption keys: \(keys.printable)") }
            StoreCommand.remindOfKeys(in: dataDir)
        }

        private func next(_ founders: [InitialCluster.Member]) -> String {
            guard let initialCluster else {
                return "Start it with: martlet serve --data-dir \(dataDir)"
            }
            let word = founders.count > 1 ? " --join-token WORD" : ""
            return "When every member has done the same, start each with: "
                + "martlet serve --data-dir \(dataDir) --name \(name ?? Settings.hostName) "
                + "--initial-cluster \(initialCluster)\(word)"
        }

        private func founders() throws(SettingError) -> [InitialCluster.Member] {
            guard let text = initialCluster else {
                guard name == nil, initialClusterToken.isEmpty else {
                    throw SettingError(
                        "--initial-cluster", "is needed with --name and --initial-cluster-token")
                }
                return []
            }
            let cluster: InitialCluster
            do throws(InitialClusterError) { cluster = try InitialCluster(text) } catch {
                throw SettingError("--initial-cluster", error.description)
            }
            guard cluster[name ?? Settings.hostName] != nil else {
                throw SettingError(
                    "--name", "\(name ?? Settings.hostName) is none of --initial-cluster")
            }
            return cluster.members
        }
    }

    /// `martlet store recover`: continues with one member after the others are permanently lost.
    struct Recover: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Make a stopped member the only member, after a permanent loss of quorum.",
            discussion: """
                The member keeps its log and becomes the only member of a new cluster. The \
                command first reports what may be lost. New revisions are much higher than \
                before, since clients may have seen revisions that are lost, and earlier ones \
                cannot be read: watchers must relist.

                    martlet store recover --data-dir martlet-data
                    martlet serve --data-dir martlet-data --name n1 --peer-listen 10.0.0.1:6480
                    martlet store member add n2     # and start n2 with an empty data directory

                If several members are left, run martlet store verify for each, and recover the \
                one whose last entry has the highest term, and of those the one with the highest \
                last index. Do not start the others with their old data: the recovered member \
                rejects their messages, but two of three could continue as the old cluster.
                """)
        @Option(help: "Data directory of the member, which must be stopped.")
        var dataDir = "martlet-data"
        @OptionGroup var bump: RevisionBump
        @Flag(help: "Do not ask for confirmation.") var yes = false

        func run() async throws {
            let bumpRevision = try bump.count()
            defer { DataOwner.adopt(dataDir) }
            let recovery = try ForceNewCluster(directory: dataDir + "/log")
            let finding = recovery.finding
            guard !finding.isAlone else {
                _ = try recovery.run()  // Completes an interrupted earlier call.
                return print("\(dataDir)/log: this is the only member already; nothing to do")
            }
            for line in Self.explanation(finding) { print(line) }
            guard yes || isWanted(finding) else {
                throw CommandError("Nothing was changed")
            }
            let cluster = try recovery.run(skipping: bumpRevision)
            print("\(dataDir)/log: \(finding.shown) is the only member of cluster \(cluster) now")
            print(
                "Start it with: martlet serve --data-dir \(dataDir), and --name and --peer-listen "
                    + "if others are to join")
        }

        private static func explanation(_ finding: ForceNewCluster.Finding) -> [String] {
            var lines = TextTable.lines(
                [["NAME", "ROLE", "PEER", "ID"]]
                    + finding.members.map { member in
                        [
                            member.name, member.isVoter ? "voter" : "learner", member.peerAddress,
                            "\(member.number)" + (member.number == finding.me ? " (this one)" : ""),
                        ]
                    })
            lines.append("")
            lines.append(
                "The log of \(finding.shown) reaches entry \(finding.lastIndex), revision "
                    + "\(finding.revision) or later, and knows that entries up to "
                    + "\(finding.committedIndex) are committed.")
            if finding.lastIndex > finding.committedIndex {
                lines.append(
                    "What comes after \(finding.committedIndex) may or may not have been "
                        + "acknowledged; it is kept, and counts from then on.")
            }
            lines.append(
                "What the others have acknowledged without this member is lost, and nothing here "
                    + "can tell whether there is any.")
            lines.append(
                "The others must not be started again with their data: as a majority they would go "
                    + "on as the old cluster.")
            return lines
        }

        private func isWanted(_ finding: ForceNewCluster.Finding) -> Bool {
            print("Make \(finding.shown) the only member? Type yes: ", terminator: "")
            fflush(nil)
            return readLine() == "yes"
        }
    }
}

extension ForceNewCluster.Finding {
    fileprivate var shown: String { name.isEmpty ? "member \(me)" : name }
}
