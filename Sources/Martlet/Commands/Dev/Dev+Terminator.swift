import ArgumentParser
import CommandSupport
import ControlPlane

extension Dev {
    /// Returns an error with the remedy if a command line cannot be parsed because `--` is missing before a command.
    ///
    /// - Parameter words: The arguments of `martlet`.
    static func missingTerminator(in words: [String], _ error: any Error) -> (any Error)? {
        guard words.first == "dev", !words.contains("--"), Martlet.exitCode(for: error) == .validationFailure else {
            return nil
        }
        // The command begins at the first word that is neither a flag nor a flag's value.
        let arguments = Array(words.dropFirst())
        let start = arguments.indices.first { index in
            !arguments[index].hasPrefix("-") && (try? Dev.parse(Array(arguments[...index]))) == nil
        }
        guard let start, (try? Dev.parse(Array(arguments[..<start]))) != nil else { return nil }
        let corrected = (arguments[..<start] + ["--"] + arguments[start...]).joined(separator: " ")
        return SettingError(
            "martlet:", "Unexpected argument '\(arguments[start])'; put -- before the command: martlet dev \(corrected)"
        )
    }
}
