import ArgumentParser
import CommandSupport
import CStrategyTemplates
import Glibc
import Posix
import StrategyHost

extension SchedulerCommand {
    /// `martlet scheduler new`: creates a directory with the source of a working strategy.
    struct New: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Create a working strategy to start from.",
            discussion: """
                Creates the directory NAME with a source file, the interface's header and a Makefile. Building needs \
                make and a C or Rust compiler.

                    martlet scheduler new most-cpu
                    cd most-cpu && make test
                """)

        enum Language: String, CaseIterable, ExpressibleByArgument { case c, rust }

        enum Example: String, CaseIterable, ExpressibleByArgument {
            case minimal
            case gpuSharing = "gpu-sharing"
            case usage
            case limits

            var template: strategy_file {
                switch self {
                case .minimal: strategy_c
                case .gpuSharing: strategy_gpu_sharing
                case .usage: strategy_usage
                case .limits: strategy_limits
                }
            }
        }

        @Argument(help: "Name of the strategy: lower-case letters, digits and hyphens.") var name: String
        @Option(help: "Language of the source file.") var language = Language.c
        @Option(
            help: ArgumentHelp(
                "What to start from: minimal prefers free CPU. Only in C, gpu-sharing packs parts of GPUs, usage "
                    + "prefers idle CPU, and limits reads limits, annotations and the pods of all namespaces."))
        var example = Example.minimal

        func validate() throws {
            guard PluginLoader.isValid(name) else {
                throw ValidationError("a strategy's name has at most 63 lower-case letters, digits and inner hyphens")
            }
            guard PluginLoader.needsTrial(name), name != PluginHost.builtInID else {
                throw ValidationError("\(name) is one of Martlet's own strategies; choose another name")
            }
            if language == .rust, example != .minimal {
                throw ValidationError("the example \(example.rawValue) exists only in C; omit --language")
            }
        }

        func run() throws {
            let source = language == .c ? "\(name).c" : "\(name).rs"
            let template = language == .rust ? strategy_rust : example.template
            guard unsafe mkdir(name, 0o777) == 0 else {
                guard errno == EEXIST else { throw FileError("create the directory", name) }
                throw CommandError("\(name) already exists; choose another name or remove it")
            }
            try write(text(of: template, replacing: "\"example\"", with: "\"\(name)\""), to: source)
            try write(unsafe String(cString: strategy_template(strategy_header)), to: "martlet_scheduler.h")
            try write(text(of: strategy_makefile, replacing: "example", with: name), to: "Makefile")
            print("Created \(name)/\(source). Edit it, then run `make test` in \(name).")
        }

        private func text(of template: strategy_file, replacing placeholder: String, with value: String) -> String {
            unsafe String(cString: strategy_template(template)).split(separator: placeholder).joined(separator: value)
        }

        private func write(_ text: String, to file: String) throws(FileError) {
            let path = "\(name)/\(file)"
            try Files.write(Array(text.utf8), to: path)
            guard unsafe chmod(path, 0o644) == 0 else { throw FileError("set the mode of", path) }
        }
    }
}
