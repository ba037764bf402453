import Backups
import CommandSupport
import ControlPlane
import KubeClient
import Posix
import Store

extension CommandError {
    /// Returns the error that ends a server. First prints the warnings that were waiting for the server's log.
    static func endingServer(_ cause: any Error) -> CommandError {
        Warnings.printWaiting()
        return CommandError(ofServer: cause)
    }

    /// Gives the errors of the libraries their exit statuses. Returns other errors unchanged.
    ///
    /// - Parameter isServer: Whether a service manager may start the command again.
    static func converting(_ error: any Error, isServer: Bool) -> any Error {
        switch error {
        case let setting as SettingError:
            Warnings.printWaiting()
            return CommandError(isServer ? setting.status : .usage, lines: setting.description.printableLines)
        case is KubeconfigError: return CommandError(.usage, "\(error)")
        case is BackupError, is LogProblem: return CommandError("\(error)")
        default: return error
        }
    }
}
