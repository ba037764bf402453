import APIClient
import CommandSupport
import Logging
import OpenIDConnect
import Posix
import Wire

/// The file of `--authentication-config`.
package struct AuthenticationFile: Sendable {
    package static let flag = "--authentication-config"

    package let issuers: ForeignIssuers
    /// Nil if `--anonymous-auth` decides.
    package let anonymous: AuthenticationConfiguration.Anonymous?
    private let file: FollowedFile
    private let ownIssuers: [String]

    /// - Parameter ownIssuers: The issuers of service accounts' tokens.
    package init(path: String, ownIssuers: [String]) throws(SettingError) {
        self.ownIssuers = ownIssuers
        do {
            let contents = try Files.read(path)
            file = FollowedFile(Files.absolute(path), contents: contents)
            let configuration = try Self.configuration(contents, in: path, ownIssuers)
            (issuers, anonymous) = (try ForeignIssuers(configuration.issuers), configuration.anonymous)
        } catch { throw SettingError(Self.flag, cause: error) }
    }

    private static func configuration(
        _ contents: [UInt8], in path: String, _ ownIssuers: [String]
    ) throws(ConfigurationError) -> AuthenticationConfiguration {
        do {
            let file: Value = try KubernetesFile(contents, at: path, .rejectsRepeatedKeys).value
            return try AuthenticationConfiguration(file, ownIssuers: ownIssuers)
        } catch { throw ConfigurationError("\(path): \(error)") }
    }

    /// Trusts the issuers of a changed file, until cancelled. Who comes in without credentials is read at the start only.
    func follow(_ time: SystemTime) async {
        await file.follow(time, Logger(label: "authentication")) { contents in
            let new = try Self.configuration(contents, in: file.path, ownIssuers)
            guard new.anonymous == anonymous else {
                throw ConfigurationError("\(file.path): anonymous: Forbidden: changed from initial configuration file")
            }
            try await issuers.use(new.issuers)
        }
    }
}
