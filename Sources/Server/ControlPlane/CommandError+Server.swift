import APIErrors
import CommandSupport
import Posix
import Store
import StoreCore

extension CommandError {
    /// The exit status and message after a server's fatal error.
    package init(ofServer error: any Error) {
        switch error {
        case let setting as SettingError:
            self.init(setting.status, "\(setting)")
        case StartRefusal.flag(let text):
            self.init(.usage, text)
        case StartRefusal.file(let text):
            self.init(.data, text)
        case let store as StoreError:
            let (status, message): (Status, String) = Self.of(store)
            self.init(status, message)
        case let join as JoinError:
            self.init(.unavailable, "\(join)")
        case let file as FileError:
            self.init(.io, "\(file)")
        case let file as KeyFileError:
            self.init(.data, "\(file)")
        case let api as APIError:
            self.init(.software, "the control plane could not start: \(api.message)")
        default:
            self.init(.software, "the control plane could not start: \(error)")
        }
    }

    private static func of(_ error: StoreError) -> (Status, String) {
        switch error {
        case .damaged(let file, let damage) where damage.isOfAnotherVersion:
            (
                .data,
                "\(file), offset \(damage.offset), holds what this version does not know "
                    + "(\(damage.reason)): a newer one wrote it, so start that one, or a newer"
            )
        case .damaged(let file, let damage):
            (
                .data,
                "the log is damaged: \(file), offset \(damage.offset): \(damage.reason.text). No "
                    + "other members are there, or too few, to get it from, or they gave it too often. See "
                    + "what can be read, and go on with that: \(LogProblem.salvageCommand(for: file)) "
                    + "(it asks before it changes anything). Or make a new one of a snapshot: "
                    + "martlet store restore SNAPSHOT"
            )
        case .differs(let revision):
            (
                .data,
                "this member holds something else than the others at revision \(revision), again and "
                    + "again: see to the machine's memory and to whether all members run the same version, "
                    + "remove the member (martlet store member remove) and add a new one with --join"
            )
        case .removed:
            (
                .usage,
                "--data-dir: it is of a member that was removed from its cluster, or a copy that was refused. "
                    + "Join again with an empty directory and the flags that martlet store member add NAME prints. Or, if all others are "
                    + "lost, continue with this directory: martlet store recover --data-dir DIR"
            )
        case .locked(let directory):
            (.temporary, "another server has \(directory) open: stop it, or choose another --data-dir")
        case .upstreamUnavailable(let reason):
            (.temporary, "etcd is not available (\(reason)): start it, or correct --etcd-servers and its certificates")
        case .upstream(let reason):
            (.software, "the control plane could not start: \(reason)")
        case .system: (.io, error.text)
        default: (.software, "the store cannot be opened: \(error.text)")
        }
    }
}
