/// The command line of this process.
///
/// Swift finds the arguments in front of the environment. A preloaded library that sets a variable, as libfaketime does,
/// moves the environment, and `CommandLine.arguments` is then empty.
package enum ProcessArguments {
    /// The program's name comes first.
    package static let all: [String] = {
        guard CommandLine.arguments.isEmpty else { return CommandLine.arguments }
        do throws(FileError) {
            return try Files.read("/proc/self/cmdline").split(separator: 0, omittingEmptySubsequences: false).dropLast()
                .map { String(decoding: $0, as: UTF8.self) }
        } catch {
            LogOutput.writeLine("the command line cannot be read (\(error)): mount /proc, or unset LD_PRELOAD")
            ProcessEnd.now(status: 64)
        }
    }()

    /// Without the program's name.
    package static var words: [String] { Array(all.dropFirst()) }
}
