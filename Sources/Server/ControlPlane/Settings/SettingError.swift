/// An invalid setting. The text is one sentence that names the flag.
package struct SettingError: Error, CustomStringConvertible {
    package let flag: String
    package let problem: String

    package init(_ flag: String, _ problem: String) {
        self.flag = flag
        self.problem = problem
    }

    package var description: String { "\(flag) \(problem)" }
}
