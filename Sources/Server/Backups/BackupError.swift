/// A failure of a snapshot or an undelete, as one sentence with the remedy.
package struct BackupError: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}
