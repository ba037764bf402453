import ArgumentParser
import Authentication
import CommandSupport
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
        let duration = try Duration(flag: flag, serviceAccountMaxTokenExpiration, example: "24h", minimum: .unlimited)
        let seconds = Int(duration.components.seconds)
        guard duration == .zero || (3600...1 << 32).contains(seconds) else {
            throw SettingError(flag, "takes 0, or 1 hour to 2^32 seconds")
        }
        return TokenLifetime(
            secondsMax: seconds == 0 ? nil : seconds, isExtendedInPods: serviceAccountExtendTokenExpiration)
    }
}
