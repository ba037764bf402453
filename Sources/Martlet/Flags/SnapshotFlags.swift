import ArgumentParser
import Backups
import CommandSupport
import ControlPlane
import Glibc
import Posix

/// Flags of scheduled snapshots.
struct SnapshotFlags: ParsableArguments {
    @Option(help: ArgumentHelp("Time between snapshots, such as 1h. Default: 0, no snapshots.", valueName: "duration"))
    var snapshotInterval: String?
    @Option(
        help: ArgumentHelp(
            "Directory for snapshots. Default: snapshots/ in the data directory.", valueName: "dir",
            visibility: .advanced))
    var snapshotDir: String?
    @Option(help: ArgumentHelp("Number of snapshots to keep. Default: 24.", valueName: "count", visibility: .advanced))
    var snapshotRetention: Int?
    @Option(
        help: ArgumentHelp(
            "Program to run with the path of each new snapshot, for example to upload it.", valueName: "file",
            visibility: .advanced))
    var snapshotHook: String?
    @Option(
        help: ArgumentHelp(
            "Time after which the hook is killed. Default: 10m.", valueName: "duration", visibility: .advanced))
    var snapshotHookTimeout: String?

    /// Returns nil without a schedule. A directory that cannot be written does not keep the cluster from starting.
    func schedule(dataDirectory: String) throws(SettingError) -> SnapshotSchedule? {
        guard let interval = try Duration(flag: "--snapshot-interval", ifSet: snapshotInterval) else {
            guard snapshotDir == nil, snapshotRetention == nil, snapshotHook == nil, snapshotHookTimeout == nil else {
                throw SettingError(
                    "--snapshot-interval", "is needed with the other snapshot flags: set it to 1h, for example")
            }
            return nil
        }
        guard interval != .zero else { return nil }
        guard interval >= .seconds(1) else { throw SettingError("--snapshot-interval", "takes 1s or more, or 0") }
        let retention = snapshotRetention ?? 24
        guard retention >= 1 else { throw SettingError("--snapshot-retention", "takes 1 or more, not \(retention)") }
        let path = Files.absolute(snapshotDir ?? dataDirectory + "/snapshots")
        let directory = "/" + path.split(separator: "/").joined(separator: "/")
        guard snapshotDir != "",
            !["log", "etcd"].contains(where: { (directory + "/").hasPrefix("\(dataDirectory)/\($0)/") })
        else { throw SettingError("--snapshot-dir", "takes a directory outside the store's own") }
        return SnapshotSchedule(interval: interval, directory: directory, retention: retention, hook: try hook())
    }

    /// A hook that cannot be run is retried and reported like one that fails.
    var warning: String? {
        guard let program = snapshotHook.map(Files.absolute) else { return nil }
        if Files.isFile(program), unsafe access(program, X_OK) == 0 { return nil }
        return "--snapshot-hook \(program) is not an executable file: put the command into a script"
    }

    private func hook() throws(SettingError) -> SnapshotHook? {
        let timeout = try Duration(flag: "--snapshot-hook-timeout", ifSet: snapshotHookTimeout)
        guard let program = snapshotHook.map(Files.absolute) else {
            guard timeout == nil else { throw SettingError("--snapshot-hook-timeout", "needs --snapshot-hook") }
            return nil
        }
        guard timeout != .zero else { throw SettingError("--snapshot-hook-timeout", "takes a duration above 0") }
        return SnapshotHook(program: program, timeout: timeout ?? .seconds(600))
    }
}
