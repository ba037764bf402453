import Glibc
import Posix

/// Opens a page in the user's browser.
///
/// The address has a secret, and every user of the machine can read the arguments of programs. So the browser gets the
/// name of a file that only this user can read, which leads to the address.
struct Browser {
    private static let directoryPrefix = "martlet-console-"
    private static let opener = "xdg-open"

    private let directory: String

    /// Returns nil, after a message, if there is no browser. Does nothing without a screen, as over SSH.
    static func open(_ address: String) -> Browser? {
        guard
            ["BROWSER", "DISPLAY", "WAYLAND_DISPLAY"].contains(where: { (name: String) in unsafe getenv(name) != nil })
        else { return nil }
        do throws(FileError) {
            let browser = Browser(directory: try Files.makeTemporaryDirectory(prefix: directoryPrefix))
            let file = browser.directory + "/console.html"
            let page =
                "<!doctype html><meta http-equiv=\"refresh\" content=\"0; url=\(address)\"><title>Martlet</title>\n"
            try Files.write(Array(page.utf8), to: file)
            let environment = try Files.read("/proc/self/environ").split(separator: 0)
                .map { String(decoding: $0, as: UTF8.self) }
            let null = unsafe Glibc.open("/dev/null", O_RDWR | O_CLOEXEC)
            defer { close(null) }
            let child = try ChildProcess([opener, file], environment: environment, streams: [null, null, null])
            Task { await child.exitStatus() }
            return browser
        } catch {
            LogOutput.writeLine("no browser could be opened (\(error)); open the address above")
            return nil
        }
    }

    /// Removes the file.
    func forget() {
        do { try Files.removeDirectory(directory) } catch {
            LogOutput.writeLine("\(directory) can't be removed, and holds the key of a console that has ended")
        }
    }
}
