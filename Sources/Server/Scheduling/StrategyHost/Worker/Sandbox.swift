internal import CSandbox
internal import Glibc

/// Restricts this process to the permissions of one strategy, and loads it.
struct Sandbox {
    /// What the dynamic loader and language runtimes read.
    private static let systemPaths: [String] = [
        "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib", "/etc/ld.so.cache", "/dev/urandom",
    ]
    private static let resolverPaths: [String] = ["/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf"]

    let id: String
    let directory: String
    /// The process exits when the server closes this socket.
    let socket: Int32

    /// The restrictions come first, because a library runs code while it is loaded.
    func load(config: [UInt8]) throws(PluginRefusal) -> LoadedStrategy {
        let permissions = try StrategyPermissions.read(of: id, in: directory)
        let file = try PluginLoader(directory: directory).file(of: id)
        // The server enforces the limit itself, and reports it. This one stops what grows between two checks.
        try require(sandbox_limit_resources(UInt64(2 * permissions.memoryMebibytes) << 20), "setrlimit")
        var calls = sandbox_calls(
            opens_files: true, changes_files: !permissions.writablePaths.isEmpty, uses_sockets: permissions.usesNetwork,
            runs_programs: false)
        if permissions.isConfined {
            let hasLandlock = try restrictPaths(permissions, library: "/proc/self/fd/\(file.descriptor)")
            try require(sandbox_restrict_calls(calls), "seccomp")
            calls.opens_files = hasLandlock
        }
        try require(sandbox_exit_on_hangup(socket), "pthread_create")
        let library = try PluginImage.load(file, as: id)
        if !calls.opens_files { try require(sandbox_restrict_calls(calls), "seccomp") }
        return try LoadedStrategy(library, config: config)
    }

    /// Returns false if the kernel cannot restrict paths, and the strategy needs none once it is loaded.
    private func restrictPaths(_ permissions: StrategyPermissions, library: String) throws(PluginRefusal) -> Bool {
        // Landlock and capabilities apply to one thread and its descendants.
        guard ProcessUsage(of: "self")?.threads == 1 else { throw unconfinable("its process has other threads") }
        try require(sandbox_drop_privileges(), "capset")
        let paths = sandbox_create_paths()
        let granted: [String] = permissions.readablePaths + permissions.writablePaths
        if paths < 0, granted.isEmpty {
            HostServices.shared.log(
                .warning,
                "the library can open the server's files while it is loaded: enable Landlock in the kernel", id)
            return false
        }
        try require(paths, "Landlock")
        defer { close(paths) }
        let implied: [String] = (Self.systemPaths + (permissions.usesNetwork ? Self.resolverPaths : []))
            .filter { unsafe access($0, F_OK) == 0 }
        for path in [library] + implied + granted
        where unsafe sandbox_add_path(paths, path, permissions.writablePaths.contains(path)) != 0 {
            let why = PluginFile.describe(errno)
            throw PluginRefusal(
                id: id, reason: "strategy \(id) can't use \(path) (\(why)): correct libmartlet-\(id).permissions")
        }
        try require(sandbox_restrict_paths(paths), "Landlock")
        return true
    }

    private func require(_ result: Int32, _ step: String) throws(PluginRefusal) {
        guard result < 0 else { return }
        let why = PluginFile.describe(errno)
        throw unconfinable("\(step): \(why)")
    }

    private func unconfinable(_ why: String) -> PluginRefusal {
        PluginRefusal(
            id: id,
            reason: "strategy \(id) can't be confined on this system (\(why)): if you trust it, add the line "
                + "unconfined to libmartlet-\(id).permissions")
    }
}
