/// A problem that ends a run, as opposed to a finding about a file.
package struct RepositoryError: Error, CustomStringConvertible {
    package enum Cause: Sendable {
        case settings, invalidInput, unreadable, unreachable, unwritable
    }

    package let cause: Cause
    package let description: String

    init(_ cause: Cause, _ description: String) {
        self.cause = cause
        self.description = description
    }

    static func temporaryDirectory(_ error: any Error) -> RepositoryError {
        RepositoryError(.unwritable, "cannot use a temporary directory (\(error)): set TMPDIR to a writable one")
    }
}
