import APIErrors
import Posix
import Store
import StoreCore

/// The exit status and message after a fatal error, with the codes of sysexits.
package struct ExitReason: Error {
    package let status: Int32
    package let message: String

    package init(_ error: any Error) {
        switch error {
        case let setting as SettingError:
            status = setting.isTemporary ? 75 : 64
            message = "\(setting)"
        case StartRefusal.flag(let text):
            (status, message) = (64, text)
        case StartRefusal.file(let text):
            (status, message) = (65, text)
        case let store as StoreError:
            (status, message) = Self.of(store)
        case let join as JoinError:
            (status, message) = (69, "\(join)")
        case let file as FileError:
            (status, message) = (74, "\(file)")
        case let file as KeyFileError:
            (status, message) = (65, "\(file)")
        case let api as APIError:
            (status, message) = (70, "the control plane could not start: \(api.message)")
        default:
            (status, message) = (70, "the control plane could not start: \(error)")
        }
    }

    private static func of(_ error: StoreError) -> (Int32, String) {
        switch error {
        case .damaged(let file, let damage) where damage.isOfAnotherVersion:
            (
                65,
                "\(file), offset \(damage.offset), holds what this version does not know "
                    + "(\(damage.reason)): a newer one wrote it, so start that one, or a newer"
            )
        case .damaged(let file, let damage):
            (
                65,
                "the log is damaged: \(file), offset \(damage.offset): \(damage.reason.text). No "
                    + "other members are there, or too few, to get it from, or they gave it too often. See "
                    + "what can be read, and go on with that: \(LogProblem.salvageCommand(for: file)) "
                    + "(it asks before it changes anything). Or make a new one of a snapshot: "
                    + "martlet store restore SNAPSHOT"
            )
        case .differs(let revision):
            (
                65,
                "this member holds something else than the others at revision \(revision), again and "
                    + "again: see to the machine's memory and to whether all members run the same version, "
                    + "remove the member (martlet store member remove) and add a new one with --join"
            )
        case .removed:
            (
                64,
                "--data-dir: it is of a member that was removed from its cluster, or a copy that was refused. "
                    + "Join again with an empty directory and the flags that martlet store member add NAME prints. Or, if all others are "
                    + "lost, continue with this directory: martlet store recover --data-dir DIR"
            )
        case .locked(let directory):
            (75, "another server has \(directory) open: stop it, or choose another --data-dir")
        case .upstream(let reason), .upstreamUnavailable(let reason):
            (70, "the control plane could not start: \(reason)")
        case .system: (74, error.text)
        default: (70, "the store cannot be opened: \(error.text)")
        }
    }
}
