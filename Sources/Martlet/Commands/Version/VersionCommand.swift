import ArgumentParser
import CNotices
import CommandSupport
import ControlPlane

/// `martlet version`: without a flag, the same as `martlet --version`.
struct VersionCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "version", abstract: "Show the version and commit, the licenses, or the bill of materials.")

    @Flag(help: "List the third-party components with their versions, licenses and notices.")
    var licenses = false

    @Flag(help: "Print the software bill of materials as CycloneDX JSON.")
    var sbom = false

    func run() throws {
        guard licenses || sbom else { throw CleanExit.message(Martlet.configuration.version) }
        guard licenses != sbom else { throw SettingError("--sbom", "cannot be combined with --licenses") }
        let text: String = unsafe String(cString: licenses ? martlet_licenses() : martlet_bill_of_materials())
        guard !text.isEmpty else {
            throw SettingError(
                licenses ? "--licenses" : "--sbom",
                "is available only in a statically linked release: build one with tools/package")
        }
        // The text is our own, and has tabs.
        Swift.print(text, terminator: "")
    }
}
