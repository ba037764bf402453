import APIClient
import CommandSupport
import KeyManagement
import Logging
import Monitoring
import PKI
import Posix
import Registry
import Wire

/// The file of `--encryption-provider-config`, and the keys in it.
package struct EncryptionFile: Sendable {
    package static let flag = "--encryption-provider-config"

    package let encryption: EncryptionAtRest
    private let plugins: KeyManagementPlugins
    /// Of the first configuration.
    private let keyServices: [KeyServiceSettings]
    private let file: FollowedFile
    private let isFollowed: Bool

    /// For a program that reads the file once. Returns nil without a path.
    package init?(path: String?) throws(SettingError) {
        guard let path else { return nil }
        try self.init(path: path, isFollowed: false)
    }

    package init(path: String, isFollowed: Bool) throws(SettingError) {
        self.isFollowed = isFollowed
        do {
            let contents = try Files.read(path)
            file = FollowedFile(Files.absolute(path), contents: contents)
            let configuration = try Self.configuration(contents, in: path)
            let (time, logger) = (SystemTime(), Logger(label: "encryption"))
            let plugins = KeyManagementPlugins(
                server: Settings.hostName, uptime: { time.uptime }, nowSeconds: { time.now.seconds },
                report: { logger.notice("\($0)") })
            (self.plugins, keyServices) = (plugins, configuration.keyServices)
            encryption = EncryptionAtRest(configuration) { plugins.plugin($0) }
        } catch { throw SettingError(Self.flag, cause: error) }
    }

    /// - Throws: One sentence that names the file, and has none of its secrets.
    private static func configuration(
        _ contents: [UInt8], in path: String
    ) throws(ConfigurationError) -> EncryptionConfiguration {
        do throws(ConfigurationFile.Problem) { _ = try ConfigurationFile(firstDocumentOf: contents) } catch {
            // The parser's own text may have a part of the file in it.
            throw ConfigurationError("\(path): is no valid YAML in line \(error.line)")
        }
        do {
            let file = try KubernetesFile(contents, at: path, .rejectsRepeatedKeys)
            let configuration = try EncryptionConfiguration(file.value)
            for (field, name) in EncryptionConfiguration.namesWithoutResource(in: file.value) {
                file.warn("there is no resource \"\(name)\", so this entry encrypts nothing", about: field)
            }
            for name in configuration.ambiguousKeyNames {
                file.warn(
                    "two aescbc keys are named \"\(name)\", so about one in 256 values of the second cannot be read: "
                        + "rotate to a key with a new name, and keep both until all objects are rewritten",
                    about: "resources")
            }
            return configuration
        } catch { throw ConfigurationError("\(path): \(error)") }
    }

    /// Gets keys from key management services. If one does not answer, objects that need it cannot be written or read
    /// until it does.
    package func start() async { _ = await plugins.check(keyServices) }

    /// Lets reads fail, instead of waiting, while a key management service has not decrypted their data key.
    func stopWaitingForKeys() { plugins.stopWaitingForKeys() }

    /// Returns the encryption for a program that cannot wait for key management services.
    package func startedEncryption() async throws(SettingError) -> EncryptionAtRest {
        if let problem = await plugins.check(keyServices) { throw SettingError(Self.flag, problem) }
        return encryption
    }

    /// The metrics of key management services.
    var families: [MetricFamily] { plugins.families }

    /// Keeps the keys of key management services current, and uses changes of the file if that is wanted. Ends when it is
    /// cancelled.
    func follow(_ time: SystemTime, _ registry: Registry) async {
        async let running: Void = plugins.run()
        await followFile(time, registry)
        await running
    }

    private func followFile(_ time: SystemTime, _ registry: Registry) async {
        guard isFollowed else { return }
        await file.follow(time, Logger(label: "encryption")) { contents in
            let configuration = try Self.configuration(contents, in: file.path)
            if let problem = await plugins.check(configuration.keyServices) {
                throw ConfigurationError("\(file.path): \(problem)")
            }
            guard encryption.use(configuration) else {
                throw ConfigurationError("\(file.path) has lost keys too often: restart the server to use it")
            }
            reportMissingKeys(registry)
        }
    }

    /// The server keeps removed keys in memory, so nothing else fails before the next start.
    private func reportMissingKeys(_ registry: Registry) {
        let logger = Logger(label: "encryption")
        do {
            for use in try registry.keyUses() where use.state == .missing {
                logger.error(
                    """
                    \(file.path) lacks \(use.key), which \(use.count) \(use.resource) need: put it back, and rewrite \
                    them before you remove it
                    """)
            }
        } catch { logger.warning("the keys in use are not known: \(error)") }
    }
}
