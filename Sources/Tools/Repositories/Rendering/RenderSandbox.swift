internal import CSandbox
import Glibc
import Posix

/// Confines helm and kustomize as a strategy is confined: they read the repository without `.git`, write only their
/// stage, and open no socket unless downloads are allowed.
///
/// They are started through this executable, which restricts itself and then becomes the program.
package struct RenderSandbox: Sendable {
    /// The first argument of such a process. Pairs of a grant and its path follow, then `--` and the program.
    package static let command = "confined-renderer"
    static let remedy = "use a kernel with Landlock, or pass --allow-plugins if you trust the repository"
    static let memoryBytesMax: UInt64 = 2 << 30
    static let fileBytesMax: Int = 256 << 20
    static let secondsMax: Int = 300

    private enum Grant: String { case list, read, run, write, network }

    /// What the programs need to start, also as scripts. kustomize starts helm and git.
    private static let programPaths: [String] = [
        "/bin", "/lib", "/lib64", "/usr/bin", "/usr/lib", "/usr/lib64", "/usr/libexec", "/usr/local/bin",
        "/usr/local/lib", "/usr/local/libexec", "/nix/store",
    ]
    private static let systemPaths: [String] = ["/etc/ld.so.cache", "/dev/urandom", "/usr/share/zoneinfo"]
    private static let networkPaths: [String] = [
        "/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf", "/etc/ssl/certs", "/etc/ssl/cert.pem",
        "/etc/pki/tls/certs", "/etc/pki/ca-trust", "/etc/ca-certificates", "/usr/share/ca-certificates",
        "/usr/local/share/ca-certificates",
    ]

    static let isAvailable: Bool = {
        let paths: Int32 = sandbox_create_paths()
        return paths >= 0 && close(paths) == 0
    }()

    /// What all units may use; empty if the programs only get limits.
    private var grants: [(Grant, String)] = []

    /// - Parameter programs: The paths of helm, kustomize and kubectl.
    init(_ permissions: Permissions, programs: [String], environment: [String: String]) {
        guard !permissions.plugins else { return }
        let certificates: [String] = ["SSL_CERT_FILE", "SSL_CERT_DIR", "GIT_SSL_CAINFO"].compactMap { environment[$0] }
        let system: [String] = Self.systemPaths + (permissions.network ? Self.networkPaths + certificates : [])
        grants = (Self.programPaths + programs).filter(Files.exists).map { (Grant.run, $0) }
        grants += system.filter(Files.exists).map { (Grant.read, $0) }
        grants.append((.write, "/dev/null"))
        if permissions.network { grants.append((.network, "all")) }
        for root in permissions.roots {
            grants.append((.list, root.description))
            grants += Self.withoutGit(root).map { (Grant.read, $0.description) }
        }
    }

    /// Returns the path, or its parts if it contains a `.git` directory, since Landlock cannot make exceptions.
    private static func withoutGit(_ path: Path) -> [Path] {
        guard path.isDirectory else { return [path] }
        guard path.name != ".git" else { return [] }
        // A grant for a link would apply to its target.
        let entries: [Path] = path.entries.filter { !$0.isLink }
        let parts: [Path] = entries.flatMap(withoutGit)
        return parts == entries ? [path] : parts
    }

    /// Returns the command line that runs a program in the sandbox.
    func confined(_ words: [String], on stage: Stage) -> [String] {
        let all: [(Grant, String)] = grants.isEmpty ? [] : grants + [(.write, stage.root.description)]
        return ["/proc/self/exe", Self.command] + all.flatMap { [$0.0.rawValue, $0.1] } + ["--"] + words
    }

    /// Restricts this process, and replaces it with the program.
    package static func enter(_ arguments: [String]) -> Never {
        let grants = Array(arguments.prefix { $0 != "--" })
        let words = Array(arguments.dropFirst(grants.count + 1))
        guard let program = words.first, grants.count.isMultiple(of: 2) else { fail("only validate can start this") }
        require(sandbox_limit_resources(memoryBytesMax), "setrlimit")
        require(sandbox_limit_work(UInt64(secondsMax), UInt64(fileBytesMax)), "setrlimit")
        if !grants.isEmpty { restrictAccess(to: grants) }
        unsafe execv(program, words.map { unsafe strdup($0) } + [nil])
        fail("\(FileError("run", program))")
    }

    private static func restrictAccess(to grants: [String]) {
        var calls = sandbox_calls(opens_files: true, changes_files: true, uses_sockets: false, runs_programs: true)
        let paths: Int32 = sandbox_create_paths()
        require(paths, "Landlock")
        for index in stride(from: 0, to: grants.count, by: 2) {
            let path: String = grants[index + 1]
            switch Grant(rawValue: grants[index]) {
            case .list: require(unsafe sandbox_add_names(paths, path), path)
            // An editor's temporary file may be gone by now.
            case .read: if unsafe sandbox_add_path(paths, path, false) < 0, errno != ENOENT { require(-1, path) }
            case .write: require(unsafe sandbox_add_path(paths, path, true), path)
            case .run: require(unsafe sandbox_add_programs(paths, path), path)
            case .network: calls.uses_sockets = true
            case nil: fail("only validate can start this")
            }
        }
        require(sandbox_drop_privileges(), "capset")
        require(sandbox_restrict_paths(paths), "Landlock")
        require(sandbox_restrict_calls(calls), "seccomp")
    }

    private static func require(_ result: Int32, _ step: String) {
        if result < 0 { fail("\(FileError("set up the sandbox:", step))") }
    }

    private static func fail(_ message: String) -> Never {
        LogOutput.writeLine(message)
        ProcessEnd.now(status: 126)
    }
}
