import Wire

extension Duration {
    /// The shortest duration that a flag takes.
    package enum FlagMinimum {
        /// The flag also takes negative durations.
        case unlimited
        case zero
        case aboveZero
        /// - Parameter text: As the error shows it, such as `10m`.
        case atLeast(Duration, text: String)
    }

    /// Parses a flag's value in Go's notation, such as `1h30m`.
    ///
    /// - Parameter example: For the error.
    package init(
        flag: String, _ text: String, example: String = "5m", minimum: FlagMinimum = .zero
    ) throws(SettingError) {
        do throws(GoDurationError) { self = try GoDuration(parsing: text).duration } catch {
            throw SettingError(flag, "takes a duration such as \(example): \(error)")
        }
        switch minimum {
        case .zero where self < .zero: throw SettingError(flag, "takes no negative duration")
        case .aboveZero where self <= .zero: throw SettingError(flag, "takes a duration above 0, not \(text)")
        case .atLeast(let least, let shown) where self < least: throw SettingError(flag, "takes \(shown) at least")
        default: break
        }
    }

    /// Returns nil for a flag that is not set.
    package init?(flag: String, ifSet text: String?) throws(SettingError) {
        guard let text else { return nil }
        try self.init(flag: flag, text)
    }
}
