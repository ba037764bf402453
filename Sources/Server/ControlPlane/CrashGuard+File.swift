import APIClient
import Crashes
import Logging
import Posix
import Wire

extension CrashGuard {
    /// Reads the crashes in a file, logs them, and has further ones recorded there. Errors of the file are logged.
    ///
    /// - Parameter client: Writes the events.
    package convenience init(path: String, client: any APIClient, time: any TimeSource) {
        let logger = Logger(label: "crashes")
        func read(_ path: String) -> String? {
            guard Files.exists(path) else { return nil }
            do throws(FileError) { return String(decoding: try Files.read(path), as: UTF8.self) } catch {
                logger.warning("earlier crashes are not known: \(error)")
                return nil
            }
        }
        let history = CrashHistory(read(path) ?? "", nowSeconds: time.now.seconds)
        if history.damagedCount > 0 { logger.warning("\(path) has \(history.damagedCount) damaged lines") }
        for crash in history.crashes {
            logger.warning("the process crashed at \(Timestamp(seconds: crash.seconds).rfc3339) in \(crash.activity)")
        }
        do throws(FileError) {
            try WorkFile.start(at: path + ".in-progress") { exit in
                for line in exit.report { logger.warning("\(line)") }
            }
        } catch { logger.warning("work in progress is not recorded, so a kill will leave no trace: \(error)") }
        let save: @Sendable (CrashHistory) -> Void = { history in
            do throws(FileError) { try Files.write(Array(history.text.utf8), to: path) } catch {
                logger.warning("\(error)")
            }
        }
        do throws(FileError) {
            // Drops old lines, and one that was cut off, so that the next crash has a line of its own.
            if Files.exists(path) { try Files.write(Array(history.text.utf8), to: path) }
        } catch { logger.warning("\(error)") }
        FatalSignals.recordCrashes(in: path)
        self.init(
            history, path: path,
            events: EventRecorder(client: client, component: "martlet", time: time, logger: logger),
            logger: logger, save: save)
    }
}
