import ControlPlane
import Posix
import Scheduler
import Wire

/// The file of `--config`: a YAML map of flags' names to values, a KubeSchedulerConfiguration, or both as documents.
enum ConfigFile {
    /// Returns the scheduler's configuration in a file, or the default one.
    static func scheduler(path: String) throws(SettingError) -> SchedulerConfiguration {
        let bytes: [UInt8]
        do { bytes = try Files.read(path) } catch { throw SettingError("--config", cause: error) }
        return try scheduler(of: bytes, path: path)
    }

    static func scheduler(of bytes: [UInt8], path: String) throws(SettingError) -> SchedulerConfiguration {
        let found = try documents(of: bytes, path: path).filter(isForScheduler)
        if found.count > 1 {
            throw SettingError("--config", "\(path): has several documents of the kind \(SchedulerConfiguration.kind)")
        }
        guard let file = found.first else { return SchedulerConfiguration() }
        do throws(ConfigurationError) { return try SchedulerConfiguration(file) } catch {
            throw SettingError("--config", "\(path): \(error)")
        }
    }

    private static func isForScheduler(_ document: Value) -> Bool {
        guard case .map(let map) = document else { return false }
        return map["kind"] == .string(SchedulerConfiguration.kind)
    }

    private static func documents(of bytes: [UInt8], path: String) throws(SettingError) -> [Value] {
        do {
            var documents: [Value] = []
            for document in try unsafe YAMLAsJSON.all(of: bytes.span.bytes) {
                documents.append(try Value(json: document.json))
            }
            return documents
        } catch { throw SettingError("--config", "\(path): \(error)") }
    }

    /// Returns the settings of a file as command-line arguments.
    ///
    /// - Throws: ``SettingError`` that describes the problem of the file, or names the invalid setting.
    static func words(path: String) throws(SettingError) -> [String] {
        let bytes: [UInt8]
        do { bytes = try Files.read(path) } catch { throw SettingError("--config", cause: error) }
        return try words(of: bytes, path: path)
    }

    /// Flags that are given once for each element of a list, as an element may have commas.
    private static let repeatedFlags: Set = ["oidc-required-claim"]

    static func words(of bytes: [UInt8], path: String) throws(SettingError) -> [String] {
        func problem(_ what: String) -> SettingError { SettingError("--config", "\(path): \(what)") }
        let documents = try documents(of: bytes, path: path).filter { !isForScheduler($0) }
        guard let settings = documents.first else { return [] }
        if documents.count > 1 { throw problem("takes one document, found \(documents.count)") }
        if case .null = settings { return [] }
        guard case .map(let map) = settings else { throw problem("takes a map of settings") }
        if let kind = map["kind"], case .string(let kind) = kind {
            throw problem("settings of the kind \(kind) are not supported")
        }
        var words: [String] = []
        for entry in map.entries {
            let flag = "--\(entry.key)"
            if entry.key == "config" { throw problem("a file of settings names no other one") }
            var values = [entry.value]
            if repeatedFlags.contains(entry.key), case .list(let elements) = entry.value { values = elements }
            for value in values {
                guard let text = text(value) else {
                    throw problem("\(entry.key) takes a text, a number, true, false or a list of these")
                }
                words.append("\(flag)=\(text)")
            }
        }
        return try GoCommandLine.translated(words, for: "serve")
    }

    private static func text(_ value: Value) -> String? {
        switch value {
        case .string(let text): return text
        case .int(let number): return "\(number)"
        case .bool(let bool): return "\(bool)"
        case .list(let elements):
            let texts = elements.map(text)
            return texts.contains(nil) ? nil : texts.compactMap { $0 }.joined(separator: ",")
        default: return nil
        }
    }
}
