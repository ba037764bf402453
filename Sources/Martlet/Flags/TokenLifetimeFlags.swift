import ArgumentParser
import Authentication
import ControlPlane
import Wire

/// Flags of `martlet serve` for how long service account tokens are valid, with the names of kube-apiserver's.
struct TokenLifetimeFlags: ParsableArguments {
    @Option(help: "Maximum lifetime of a service account token, at least 1h. Longer requests are capped. 0: no limit.")
    var serviceAccountMaxTokenExpiration = "0"
    @Option(
        help: ArgumentHelp(
            "Whether to extend the tokens injected into pods to one year, even above"
                + " --service-account-max-token-expiration, for clients that never reload their token."))
    var serviceAccountExtendTokenExpiration = true

    /// - Throws: ``SettingError`` naming the flag.
    func lifetime() throws(SettingError) -> TokenLifetime {
        let flag = "--service-account-max-token-expiration"
        let duration: GoDuration
        do { duration = try GoDuration(parsing: serviceAccountMaxTokenExpiration) } catch {
            throw SettingError(flag, "takes a duration such as 24h: \(error)")
        }
        let seconds = Int(duration.duration.components.seconds)
        guard duration.nanoseconds == 0 || (duration.nanoseconds > 0 && (3600...1 << 32).contains(seconds)) else {
            throw SettingError(flag, "takes 0, or 1 hour to 2^32 seconds")
        }
        return TokenLifetime(
            secondsMax: seconds == 0 ? nil : seconds, isExtendedInPods: serviceAccountExtendTokenExpiration)
    }
}
