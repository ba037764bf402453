import CaseFiles
import Manifests
import OfflineValidation
import Posix
@testable import Repositories
import SeededRandomness
import TemporaryFiles
import Testing
import Wire

/// The repository of a case. A line `file PATH` begins a file. `link PATH TARGET` is a symbolic link, and
/// `directory PATH` an empty directory.
private final class Example {
    let root: Path
    private let directory = TemporaryDirectory()

    init(_ example: Case) throws {
        root = Path(resolving: directory.path).appending("repository")
        var files: [(name: String, text: String)] = [(".git/HEAD", "ref: refs/heads/main")]
        for line in example.given where !line.hasPrefix("link ") && !line.hasPrefix("directory ") {
            if line.hasPrefix("file ") {
                files.append((String(line.dropFirst(5)), ""))
            } else {
                files[files.count - 1].text += line.replacing("\\0", with: "\0") + "\n"
            }
        }
        for (name, text) in files {
            let file: Path = root.appending(name)
            for parent in file.parent.lineage.reversed() where !parent.exists {
                try Files.makeDirectory(parent.description, sync: .skipped)
            }
            try Files.write(Array(text.utf8), to: file.description, sync: .skipped)
        }
        for name in example.lines("directory") { try Files.makeDirectory(root.appending(name).description) }
        var stage = Stage(root: root)
        for words in example.lines("link").map({ $0.split(separator: " ").map(String.init) }) {
            stage.link(root.appending(words[0]), to: root.appending(words[1]))
        }
        try stage.write()
    }

    /// Without a PATH, so that nothing is rendered.
    var options: RepositoryCheck.Options {
        var options = RepositoryCheck.Options()
        options.environment = [:]
        options.permissions.hasSandbox = true
        options.permissions.permitReading(around: [root])
        return options
    }

    /// Returns lines such as `web.yaml:7 error invalid-value`.
    func lines(_ verdicts: [Verdict]) -> [String] {
        verdicts.flatMap { verdict in
            verdict.findings.filter { $0.rule != .missingSchema && $0.rule != .missingRenderer }.map {
                "\(root.appending(verdict.origin.file).relative(to: root)):\($0.line) \($0.severity) \($0.rule.rawValue)"
            }
        }.sorted()
    }

    func layout() throws -> Layout {
        try Layout([root.description], without: [], options)
    }
}

@Suite struct RepositoryTests {
    @Test(arguments: [
        ("a/../b", true), ("../cafe\u{301}/a", false), ("../caf\u{e9}s", false), ("a/../..", false), ("/a", false),
        ("../\u{301}a", false), ("a//b/", true), ("..\0/a", true), ("../caf\u{e9}\0", false), ("", true),
    ])
    func pathsAreInsideByTheirBytes(text: String, isInside: Bool) {
        let root = Path.root.appending("caf\u{e9}")
        #expect(root.contains(root.appending(text)) == isInside)
    }

    @Test func aLongMissingPathHasAnExistingDirectory() {
        let missing = Path.root.appending("proc/" + String(repeating: "a/", count: Seeds.count(2_000)))
        #expect(missing.nearestExisting.description == "/proc")
    }

    /// Each expected line `whole` or `changed PATH` is followed by its findings.
    @Test(arguments: try ["graph", "boundary", "noise", "placeholders"].flatMap { Seeds.cases(try Case.load($0)) })
    func findings(_ given: Case) async throws {
        let example = try Example(given)
        defer { withExtendedLifetime(example) {} }
        var found: [String] = []
        for heading in given.expected where heading == "whole" || heading.hasPrefix("changed ") {
            var options: RepositoryCheck.Options = example.options
            if let file = try RepositorySettings.file(for: [example.root.description]) {
                options.settings = try RepositorySettings(file: file)
            }
            if heading != "whole" {
                options.changed = [example.root.appending(String(heading.dropFirst(8))).description]
            }
            let results: Results = try await RepositoryCheck.run([example.root.description], options)
            found += [heading] + example.lines(results.verdicts)
        }
        #expect(!found.isEmpty && found == given.expected, "\(found.joined(separator: "\n"))")
    }

    /// Each expected line has a message for the last chart or kustomization, and the finding that it leads to.
    @Test(arguments: try Case.load("failures"))
    func failures(_ given: Case) throws {
        let example = try Example(given)
        defer { withExtendedLifetime(example) {} }
        let layout: Layout = try example.layout()
        let renderer = Renderer(layout, names: PathNames([example.root.description]), example.options)
        let unit: Repositories.Unit = try #require(layout.units.last { $0.needsRendering })
        for line in given.expected {
            let parts: [String] = line.split(separator: " => ").map(String.init)
            let message = ToolMessage(program: "tool", lines: [parts[0]])
            #expect((message.cause == .program) == (parts[1] == "unusable program"), "\(parts[0])")
            guard message.cause != .program else { continue }
            let failure: any Error =
                if let chart = unit.chart, let release = unit.release {
                    renderer.failure(message, of: chart, release, lacksDependencies: !chart.dependencies.isEmpty)
                } else {
                    renderer.failure(message, of: unit.kustomizations)
                }
            let found: [String] = (failure as? Renderer.Broken).map { example.lines($0.findings) } ?? ["withheld"]
            #expect(found == [parts[1]], "\(parts[0])")
        }
    }

    @Test(
        arguments: [
            ("2.3.4", true), ("2.x.x", true), ("2.3.*", true), ("^2.1.0", true), ("~2.3.1", true), (">= 1.0.0", true),
            ("2.3.3", false), ("~2.2.0", false), ("^2.4.0", false), (">=1.0.0 <2.0.0", nil),
        ] as [(String, Bool?)])
    func versions(constraint: String, matches: Bool?) {
        #expect(LocalCharts.version("2.3.4", matches: constraint) == matches)
    }

    /// Each expected line has a dependency of the chart `app`, and the directory that supplies it.
    @Test(arguments: try Case.load("dependencies"))
    func dependencies(_ given: Case) throws {
        let example = try Example(given)
        defer { withExtendedLifetime(example) {} }
        let charts: LocalCharts = try example.layout().charts
        let app: Chart = try #require(charts.all.first { $0.name == "app" })
        for line in given.expected {
            let parts: [String] = line.split(separator: " => ").map(String.init)
            let source: Chart? = charts.source(of: try ConfigurationFile(whole: Array(parts[0].utf8)).maps[0], in: app)
            #expect(source?.directory.relative(to: example.root) ?? "none" == parts[1], "\(parts[0])")
        }
    }
}
