import ArgumentParser
import CommandSupport
import ControlPlane
import Posix
import Scheduler
import Wire

/// The file of `--config`: a YAML map of flags' names to values, a KubeSchedulerConfiguration, or both as documents.
struct ConfigFile {
    /// They take a text, or an integer in any of YAML's notations, such as `8_000_000_000`.
    private static let quantityFlags: Set<String> = ["node-cpu", "node-memory"]

    private let path: String
    private let documents: [ConfigurationFile.Document]

    init(path: String) throws(SettingError) {
        let bytes: [UInt8]
        do { bytes = try Files.read(path) } catch { throw SettingError("--config", cause: error) }
        try self.init(bytes, path: path)
    }

    init(_ bytes: [UInt8], path: String) throws(SettingError) {
        self.path = path
        do throws(ConfigurationFile.Problem) {
            let file = try ConfigurationFile(bytes)
            documents = file.documents
            // kube-scheduler rejects a repeated key. Martlet's own settings must keep working with one.
            for document in documents where Self.isForScheduler(document) { try document.outline.rejectRepeatedKeys() }
            FileWarnings.shared.record(file, at: path)
        } catch { throw SettingError("--config", "\(path): \(error)") }
    }

    /// Returns the scheduler's configuration in the file, or the default one.
    func scheduler() throws(SettingError) -> SchedulerConfiguration {
        let found: [ConfigurationFile.Document] = documents.filter(Self.isForScheduler)
        if found.count > 1 { throw problem("has several documents of the kind \(SchedulerConfiguration.kind)") }
        guard let file = found.first else { return SchedulerConfiguration() }
        let configuration: SchedulerConfiguration
        do throws(ConfigurationError) { configuration = try SchedulerConfiguration(file.value) } catch {
            throw problem("\(error)")
        }
        for (field, text) in configuration.warnings {
            FileWarnings.shared.add(text, line: file.outline.line(of: field[...]), in: path)
        }
        return configuration
    }

    /// Returns the settings as arguments of a command.
    ///
    /// - Throws: ``SettingError`` that describes the problem of the file, or names the invalid setting.
    func words(for command: any ParsableArguments) throws(SettingError) -> [String] {
        let found: [ConfigurationFile.Document] = documents.filter { !Self.isForScheduler($0) }
        guard let (settings, outline) = found.first, settings != .null else { return [] }
        if found.count > 1 { throw problem("takes one document, found \(found.count)") }
        guard case .map(let map) = settings else { throw problem("takes a map of settings") }
        if case .string(let kind)? = map["kind"] { throw problem("settings of the kind \(kind) are not supported") }
        let kinds: [String: FlagValues.Kind] = FlagValues.kinds(of: command)
        var words: [String] = []
        for entry in map.entries {
            let written: Outline = outline[entry.key] ?? outline
            if entry.key == "config" { throw problem("a file of settings names no other one") }
            let flag: String = entry.key.replacing("_", with: "-")
            let kind: FlagValues.Kind? = kinds[flag]
            if kind == .switch, case .bool(let isOn) = entry.value {
                if isOn { words.append("--\(entry.key)") }
                continue
            }
            guard let texts = Self.texts(entry.value, written, of: flag, asWritten: kind == .text || kind == .texts)
            else {
                throw problem(
                    "line \(written.line): \(entry.key) takes a text, a number, true, false or a list of these")
            }
            words += (kind == .texts ? texts : [texts.joined(separator: ",")]).map { "--\(entry.key)=\($0)" }
        }
        return try GoCommandLine.translated(words, for: "serve")
    }

    /// Returns a value, or the elements of a list.
    ///
    /// - Parameter asWritten: Whether `1.10` and `no` are texts. Otherwise they are `1.1` and `false`.
    private static func texts(_ value: Value, _ outline: Outline, of flag: String, asWritten: Bool) -> [String]? {
        switch value {
        case .string(let text): return [text]
        case .int(let number) where quantityFlags.contains(flag) && outline.spelling.flatMap({ Int64($0) }) == nil:
            return ["\(number)"]
        case .int, .double, .bool:
            return [(asWritten ? outline.spelling : nil) ?? String(decoding: value.json, as: UTF8.self)]
        case .list(let elements):
            let texts: [[String]?] = zip(elements, outline.elements).map {
                Self.texts($0, $1, of: flag, asWritten: asWritten)
            }
            guard !texts.contains(nil) else { return nil }
            let all: [String] = texts.flatMap { $0 ?? [] }
            return all.allSatisfy { isWhole($0, of: flag) } ? all : [all.joined(separator: ",")]
        default: return nil
        }
    }

    /// Whether a text can be one value of a flag that has commas in its values. Otherwise its list is one value.
    private static func isWhole(_ text: String, of flag: String) -> Bool {
        switch flag {
        case "tls-sni-cert-key": text.prefix { $0 != ":" }.contains(",")
        case "oidc-required-claim": text.contains("=")
        default: true
        }
    }

    private static func isForScheduler(_ document: ConfigurationFile.Document) -> Bool {
        document.outline["kind"]?.text == SchedulerConfiguration.kind
    }

    private func problem(_ text: String) -> SettingError { SettingError("--config", "\(path): \(text)") }
}
