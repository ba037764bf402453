// swift-tools-version: 6.2
// The modules by layer, the lowest first: a module uses only modules above it in this file, which
// tools/checks/check-modules checks. A module's directory is its group's directory and its name. ARCHITECTURE.md has
// the map.
import PackageDescription

// MARK: Settings

/// Every Swift target is built with strict memory safety, and a warning is an error. A release is
/// optimized across modules: the typed views of the tree are generic functions of another module.
let strict: [SwiftSetting] = [
    .strictMemorySafety(),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .unsafeFlags(["-cross-module-optimization"], .when(configuration: .release)),
]

/// An asynchronous function continues where its caller runs. Without this, every call and every return looks up the
/// task's executor, which took 7 % of the CPU of a get.
let onCallersExecutor: [SwiftSetting] = [.enableUpcomingFeature("NonisolatedNonsendingByDefault")]

/// For generated code that is compiled where it is used.
let unoptimized: [SwiftSetting] = [.unsafeFlags(["-Onone"], .when(configuration: .release))]

/// The compiler checks how long the bytes that a function returns as a `RawSpan` stay valid.
let lifetimes: [SwiftSetting] = [.enableExperimentalFeature("Lifetimes")]

/// A simulated cluster accesses its objects at every step. A debug build checks that no two accesses
/// overlap; a release build leaves that check out, which takes much of the time.
let simulating: [SwiftSetting] = [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]

/// What lets tests make a member's memory wrong, or a component trap. A release has none of it.
let faultInjection: [SwiftSetting] = [.define("FAULT_INJECTION", .when(configuration: .debug))]

/// A strategy needs no Swift runtime, so that the server may link its own statically. Embedded
/// Swift compiles whole modules, and is optimized always: a debug build would be 20 times larger.
let embedded: [SwiftSetting] = [.enableExperimentalFeature("Embedded"), .unsafeFlags(["-wmo", "-O"])]

/// The tools' builds leave debug information and LLVM's checks of the compiler out of the tests, which saves a tenth of
/// their compile time. A failed test still names its line.
let leanTests: [SwiftSetting] =
    Context.environment["MARTLET_LEAN_TESTS"] == nil
    ? [] : [.unsafeFlags(["-Xfrontend", "-gnone", "-Xfrontend", "-disable-llvm-verify"])]

/// Links the programs and the tests, which every build does, in half the time.
let quickLink: [LinkerSetting] = [.unsafeFlags(["-use-ld=lld"], .when(platforms: [.linux], configuration: .debug))]

/// See CPortability/mutex.c. It depends on how this version of Swift locks, and later ones do not need it.
#if compiler(<6.4)
    let contendedMutex: [String] = ["9_lockSlowyys6UInt32VF", "12_tryLockSlowSbyF", "11_unlockSlowyyF"].flatMap {
        ["-Xlinker", "--wrap=$s15Synchronization12_MutexHandleV\($0)"]
    }
#else
    let contendedMutex: [String] = []
#endif

/// What BOLT needs to rewrite a binary: see packaging/optimize.py.
let relocations: [String] =
    Context.environment["MARTLET_RELOCATIONS"] == nil
    ? [] : ["-use-ld=lld", "-Xlinker", "--emit-relocs", "-Xlinker", "-znow", "-Xlinker", "--strip-debug"]

/// A release of an installed program has Swift's library in it, which also makes calls into it faster, and exports
/// none of its functions. `packaging/release.sh` does the same with the C libraries.
let standalone: [LinkerSetting] = [
    .unsafeFlags(
        [
            "-static-stdlib", "-l_FoundationCollections", "-l_FoundationCShims", "-Xclang-linker", "-static-libgcc",
            "-Xlinker", "--no-export-dynamic",
            // See CPortability/string_comparison.c.
            "-Xlinker", "--wrap=_swift_stdlib_getNormData",
        ] + contendedMutex + relocations, .when(configuration: .release))
]

// MARK: Kinds of targets

/// The packages of the external modules.
let packages: [String: String] = [
    "ArgumentParser": "swift-argument-parser", "DequeModule": "swift-collections", "HeapModule": "swift-collections",
    "Logging": "swift-log", "NIOConcurrencyHelpers": "swift-nio", "NIOCore": "swift-nio", "NIOEmbedded": "swift-nio",
    "NIOPosix": "swift-nio",
]

/// - Parameter names: Of modules, separated by white space.
func dependencies(_ names: String) -> [Target.Dependency] {
    names.split(whereSeparator: \.isWhitespace).map(String.init).map { name in
        packages[name].map { .product(name: name, package: $0) } ?? .target(name: name)
    }
}

func module(_ name: String, uses: String = "", _ settings: [SwiftSetting] = [], exclude: [String] = []) -> Target {
    .target(name: name, dependencies: dependencies(uses), exclude: exclude, swiftSettings: strict + settings)
}

func program(_ name: String, uses: String, _ settings: [SwiftSetting] = [], linker: [LinkerSetting] = []) -> Target {
    .executableTarget(
        name: name, dependencies: dependencies(uses), swiftSettings: strict + settings,
        linkerSettings: linker + quickLink)
}

/// - Parameter data: Subdirectories that are not compiled, such as `Cases` with example files.
func tests(_ name: String, uses: String, data: [String] = []) -> Target {
    .testTarget(
        name: name + "Tests", dependencies: dependencies(uses), exclude: data, swiftSettings: strict + leanTests,
        linkerSettings: quickLink)
}

func cModule(_ name: String, uses: String = "", headers: String? = nil, _ settings: [CSetting] = []) -> Target {
    .target(name: name, dependencies: dependencies(uses), publicHeadersPath: headers, cSettings: settings)
}

func systemLibrary(_ name: String, pkgConfig: String, apt: String) -> Target {
    .systemLibrary(name: name, pkgConfig: pkgConfig, providers: [.apt([apt])])
}

/// A module in C++ that wraps a library. It does not ask pkg-config, because SwiftPM repeats the flags of Abseil, which
/// newer versions of RE2 use, until the linker's command is too long. A static library must precede libstdc++.
func cxxModule(_ name: String, library: String) -> Target {
    .target(name: name, linkerSettings: [.linkedLibrary(library), .linkedLibrary("stdc++")])
}

/// A strategy that ships: the C table that it exports, and its Swift.
func strategy(_ name: String, uses: String) -> [Target] {
    let library = module(name, uses: "C\(name)Table \(uses)", embedded)
    let exports = Context.packageDirectory + "/Sources/SchedulerPlugins/plugin.exports"
    library.linkerSettings = [
        .unsafeFlags([
            "-enable-experimental-feature", "Embedded", "-Xlinker", "--gc-sections", "-Xlinker", "-s", "-Xlinker",
            "--version-script=" + exports,
        ])
    ]
    return [cModule("C\(name)Table", uses: "CPluginTable", headers: "."), library]
}

/// Puts each target into the subdirectory of its name.
func group(_ directory: String, _ targets: [Target]) -> [Target] {
    for target in targets { target.path = "\(directory)/\(target.name)" }
    return targets
}

/// Puts a target into a directory of another name.
func directory(_ path: String, _ target: Target) -> [Target] {
    target.path = path
    return [target]
}

var targets: [Target] = []

// MARK: Store

targets += group(
    "Sources/Store",
    [
        cModule("CChecksum"),
        module("Checksum", uses: "CChecksum"),
        module("Raft"),
        module("StoreCore", uses: "Checksum Raft", lifetimes + faultInjection),
        module("Replica", uses: "Raft StoreCore", lifetimes),
        module("Store", uses: "Raft Replica StoreCore", lifetimes),
    ])

// MARK: Wire

targets += group(
    "Sources/Wire",
    [
        systemLibrary("CProtobufC", pkgConfig: "libprotobuf-c", apt: "libprotobuf-c-dev"),
        cModule("CSchema", uses: "CProtobufC", [.headerSearchPath("Generated")]),
        systemLibrary("CYAML", pkgConfig: "yaml-0.1", apt: "libyaml-dev"),
        module("ByteText"),
        module("Encodings"),
        module("Saturating"),
        module("VolumeMatching", uses: "Saturating"),
        module("Wire", uses: "CSchema CYAML Encodings Saturating"),
        module("KubernetesViews", uses: "Wire", unoptimized),
        module("Kubernetes", uses: "Encodings KubernetesViews VolumeMatching Wire"),
        module("APIErrors", uses: "Kubernetes Wire"),
        module("SetupNodes", uses: "Kubernetes Wire"),
    ])

// MARK: Strategies

targets += group(
    "Sources/SchedulerPlugins",
    [
        cModule("CSchedulerABI"),
        cModule("CPluginTable", uses: "CSchedulerABI"),
        cModule("CStrategyTemplates"),
        module("StrategyKit", uses: "CSchedulerABI", embedded),
    ])
targets += group(
    "Sources/SchedulerPlugins",
    strategy("Spread", uses: "CSchedulerABI StrategyKit") + strategy("BinPacking", uses: "StrategyKit")
        + strategy("Affinity", uses: "StrategyKit"))

// MARK: Base

targets += group(
    "Sources/Server/Base",
    [
        systemLibrary("CNghttp2", pkgConfig: "libnghttp2", apt: "libnghttp2-dev"),
        systemLibrary("COpenSSL", pkgConfig: "openssl", apt: "libssl-dev"),
        systemLibrary("CSodium", pkgConfig: "libsodium", apt: "libsodium-dev"),
        systemLibrary("CZlib", pkgConfig: "zlib", apt: "zlib1g-dev"),
        cxxModule("CRE2", library: "re2"),
        cModule("CFastGzip"),
        cModule("CSignalStacks"),
        cModule("CCommit", headers: "."),
        cModule("CNoCommit", headers: "."),
        cModule("CNotices"),
        cModule("CPortability", uses: "COpenSSL", headers: "."),
        module("BuildInfo", uses: "CNoCommit", [.enableExperimentalFeature("Extern")]),
        module("Caching", uses: "Wire"),
        module("Monitoring"),
        module("PKI", uses: "COpenSSL CSodium Encodings Wire"),
        module("RegularExpressions", uses: "Caching CRE2 Saturating Wire"),
        module("CEL", uses: "Encodings RegularExpressions Wire"),
        module("SPDY"),
        module("Crashes", uses: "Encodings", onCallersExecutor + faultInjection),
        module("Threads", onCallersExecutor),
        module("Timeouts", onCallersExecutor),
        module(
            "Transport",
            uses: """
                CFastGzip CNghttp2 COpenSSL CZlib DequeModule Encodings Logging NIOConcurrencyHelpers NIOCore NIOPosix
                PKI Threads
                """,
            lifetimes),
        module("GRPC", uses: "Encodings Transport"),
        module("Posix", uses: "Crashes CSignalStacks Logging Wire", onCallersExecutor),
        module("CommandSupport", uses: "Posix Wire", onCallersExecutor),
        module("WebSockets", uses: "Encodings PKI"),
    ])

// MARK: Clients

targets += group(
    "Sources/Server/Clients",
    [
        module(
            "APIClient",
            uses: """
                APIErrors Caching Crashes DequeModule Encodings HeapModule Kubernetes Logging Monitoring
                Timeouts Wire
                """),
        module(
            "KubeClient", uses: "APIClient APIErrors ArgumentParser Encodings Kubernetes Posix Timeouts Transport Wire"),
        module("Manifests", uses: "APIClient GRPC Kubernetes Posix Transport Wire"),
    ])

// MARK: Access

targets += group(
    "Sources/Server/Access",
    [
        module("Authentication", uses: "APIErrors Caching Encodings Kubernetes Wire", onCallersExecutor),
        module(
            "Authorization",
            uses: "APIErrors Authentication Encodings Kubernetes Monitoring Threads Wire", onCallersExecutor),
        module("Audit", uses: "APIErrors Authentication Authorization Monitoring Wire", onCallersExecutor),
        module("AuditBackends", uses: "Audit KubeClient Posix Timeouts Transport Wire", onCallersExecutor),
        module(
            "AuthorizationWebhooks",
            uses:
                """
                APIErrors Authentication Authorization Caching CEL KubeClient Kubernetes Monitoring PKI
                Timeouts Transport Wire
                """
        ),
        module("FlowControl", uses: "Monitoring", onCallersExecutor),
        module(
            "OpenIDConnect", uses: "APIErrors Authentication CEL Encodings Logging PKI Timeouts Transport Wire"
        ),
    ])

// MARK: Storage

targets += group(
    "Sources/Server/Storage",
    [
        module("Etcd", uses: "Encodings GRPC Kubernetes PKI Transport Wire"),
        module("EtcdStorage", uses: "DequeModule Etcd Kubernetes Store StoreCore Timeouts Wire"),
        module("Joining", uses: "Encodings PKI"),
        module("KeyManagement", uses: "Encodings GRPC Monitoring PKI Transport"),
        module("Peers", uses: "DequeModule Joining NIOCore NIOPosix PKI Transport"),
    ])

// MARK: Objects

targets += group(
    "Sources/Server/Objects",
    [
        module("Discovery", uses: "BuildInfo Encodings Kubernetes PKI Wire"),
        module("PodSecurity", uses: "APIErrors Kubernetes Wire"),
        module("Tables", uses: "APIErrors Kubernetes Wire"),
        module("Validation", uses: "APIErrors CEL Encodings Kubernetes RegularExpressions Wire"),
        module(
            "Registry",
            uses: """
                APIErrors Authentication Authorization Caching CEL DequeModule Discovery Encodings Kubernetes
                Monitoring PKI PodSecurity SetupNodes Store StoreCore Tables Threads Timeouts Validation Wire
                """, onCallersExecutor),
        module("Webhooks", uses: "KubeClient Registry Timeouts Transport"),
    ])

// MARK: API server

targets += group(
    "Sources/Server/APIServer",
    [
        module(
            "BuiltInObjects",
            uses: "APIClient APIErrors Authentication Authorization Encodings Kubernetes Logging PKI Wire"),
        module("OpenAPI", uses: "Encodings Kubernetes Wire"),
        module(
            "API",
            uses: """
                APIErrors Audit Authentication Authorization CEL Crashes Discovery Encodings FlowControl
                Kubernetes Monitoring OpenAPI Registry SPDY StoreCore Tables Threads Timeouts Validation WebSockets Wire
                """, onCallersExecutor),
        module(
            "Bulk",
            uses: """
                API APIErrors Authorization DequeModule GRPC Kubernetes Registry StoreCore
                Threads Transport Wire
                """, onCallersExecutor),
        module("Forwarding", uses: "API GRPC Timeouts Transport"),
        module(
            "HTTPAdapter",
            uses: """
                API APIClient APIErrors Authentication Authorization Bulk Encodings GRPC Kubernetes PKI
                Registry Transport Wire
                """, onCallersExecutor),
        module("InProcess", uses: "API APIClient APIErrors Authentication Logging Registry StoreCore Timeouts Wire"),
    ])

// MARK: Scheduling

targets += group(
    "Sources/Server/Scheduling",
    [
        module("SchedulerEngine", uses: "Caching Crashes CSchedulerABI Saturating VolumeMatching"),
        cModule("CSandbox", [.define("_GNU_SOURCE")]),
        module("StrategyHost", uses: "Crashes CSandbox CSchedulerABI PKI SchedulerEngine Threads"),
        module(
            "Scheduler",
            uses: """
                APIClient APIErrors Caching CEL Crashes Encodings KubeClient Kubernetes Logging Monitoring PKI
                Posix SchedulerEngine StrategyHost Threads Timeouts Transport VolumeMatching Wire
                """),
        module(
            "Moves",
            uses: "APIClient APIErrors Kubernetes Logging Posix Scheduler SchedulerEngine Timeouts Wire"),
    ])

// MARK: Controllers, simulated nodes and the whole control plane

targets += group(
    "Sources/Server",
    [
        module(
            "Controllers",
            uses: """
                APIClient APIErrors Authentication Caching CEL Encodings Kubernetes Logging Monitoring PKI SetupNodes
                VolumeMatching Wire
                """),
        module(
            "Backups",
            uses: """
                CZlib KubeClient Logging Monitoring PKI Posix Registry Store StoreCore Timeouts Transport Wire
                """,
            onCallersExecutor),
        module("SimulatedNodes", uses: "APIClient APIErrors Controllers Kubernetes Logging Wire"),
        module(
            "ControlPlane",
            uses: """
                API APIClient APIErrors Audit AuditBackends Authentication Authorization AuthorizationWebhooks Backups
                BuildInfo BuiltInObjects CEL CommandSupport Controllers Crashes Encodings Etcd EtcdStorage Forwarding
                HTTPAdapter InProcess Joining KeyManagement KubeClient Kubernetes Logging Monitoring Moves OpenIDConnect
                Peers PKI Posix Registry Scheduler SimulatedNodes Store StoreCore StrategyHost Timeouts Transport
                Validation Webhooks Wire
                """, onCallersExecutor),
    ])

// MARK: Tools

targets += group(
    "Sources/Tools",
    [
        module(
            "Settle", uses: "APIClient APIErrors CommandSupport Kubernetes Posix Timeouts Wire",
            onCallersExecutor),
        module("SetupFiles", uses: "Posix", onCallersExecutor),
        module(
            "SetupNetwork", uses: "APIClient APIErrors KubeClient Kubernetes Posix SetupFiles SetupNodes Timeouts Wire",
            onCallersExecutor),
        module("Doctor", uses: "KubeClient Kubernetes PKI SetupNodes Transport Wire"),
        module(
            "OfflineValidation",
            uses: """
                APIClient APIErrors Authentication Authorization BuiltInObjects CEL Controllers Encodings
                Kubernetes Manifests PKI PodSecurity Posix Registry Store StoreCore Validation Wire
                """),
        module(
            "Repositories",
            uses: """
                APIErrors CSandbox Encodings Manifests OfflineValidation PKI Posix
                Timeouts Transport Wire
                """),
    ])
targets += group(
    "Sources/Tools/Console",
    [
        // The page's files, which a C compiler puts into the program.
        cModule("CConsolePage"),
        module(
            "Console",
            uses: """
                APIClient APIErrors Authorization CConsolePage Encodings KubeClient Kubernetes PKI Scheduler
                Threads Transport WebSockets Wire
                """),
    ])

// MARK: Programs

targets += group(
    "tools/programs",
    [
        // The code of both is in `martlet` too, which acts as the program by whose name it is called.
        module(
            "NodesProgram",
            uses: "APIClient ArgumentParser CommandSupport KubeClient Logging Posix SimulatedNodes Transport Wire"),
        program("martlet-nodes", uses: "ArgumentParser NodesProgram Posix", linker: standalone),
        module(
            "WireProgram",
            uses: """
                APIClient APIErrors ArgumentParser BuildInfo BuiltInObjects CommandSupport Controllers Encodings GRPC
                KubeClient Kubernetes Manifests OfflineValidation PKI Posix Registry Repositories Timeouts Transport Wire
                """),
        program("martlet-wire", uses: "ArgumentParser Posix WireProgram", linker: standalone),
    ])
targets += directory(
    "Sources/Martlet",
    program(
        "martlet",
        uses: """
            API APIClient APIErrors ArgumentParser Audit AuditBackends Authentication Authorization
            AuthorizationWebhooks Backups BuildInfo CNotices CommandSupport Console Controllers ControlPlane
            CStrategyTemplates Discovery Doctor Encodings Etcd Forwarding Joining KubeClient Kubernetes Logging
            Manifests Monitoring Moves NodesProgram OfflineValidation OpenIDConnect PKI PodSecurity Posix Registry Scheduler
            SchedulerEngine Settle SetupFiles SetupNetwork SetupNodes SimulatedNodes Store StoreCore StrategyHost Transport
            Validation Webhooks Wire WireProgram
            """, onCallersExecutor, linker: standalone))

// MARK: Text

// These modules import ByteText in every file, so that `==` and `count` of a string mean the same everywhere. The store
// and the strategies get no text from outside, and the views only pass it on.
let withoutText: [String] = [
    "Sources/Store/", "Sources/SchedulerPlugins/", "Sources/Wire/ByteText", "Sources/Wire/KubernetesViews",
]
for target in targets where target.swiftSettings != nil {
    guard let path = target.path, !withoutText.contains(where: path.hasPrefix) else { continue }
    target.dependencies.append(.target(name: "ByteText"))
    target.swiftSettings?.append(.unsafeFlags(["-Xfrontend", "-import-module", "-Xfrontend", "ByteText"]))
}

// MARK: Test support and benchmarks

targets += group(
    "Tests/Support",
    [
        // A strategy that does everything wrong, for the tests of the host.
        cModule("CFilteringPlugin", uses: "CSchedulerABI", headers: "."),
        cModule("CMisbehavingPlugin", uses: "CSchedulerABI", headers: "."),
        // A strategy as it was built with version 1.4 of the interface.
        cModule("CReleasedPlugin14", headers: "."),
        // A strategy that uses each part of version 1.3.
        cModule("CCuriousPlugin", uses: "CSchedulerABI", headers: "."),
        module("CaseFiles"),
        module("Examples"),
        module("FakeAPI", uses: "APIClient APIErrors Kubernetes Wire"),
        module("LogTape", uses: "Raft StoreCore"),
        module("RaftChecks", uses: "Raft", simulating),
        module("SchedulerScript", uses: "CaseFiles SchedulerEngine StrategyHost VolumeMatching"),
        module("SeededRandomness"),
        module("CrashPoints", uses: "Raft Replica SeededRandomness Store StoreCore"),
        module("StoreHistory", uses: "StoreCore"),
        module("StoreSimulator", uses: "SeededRandomness StoreCore StoreHistory", simulating),
        module("ReferenceStore", uses: "Checksum SeededRandomness StoreCore StoreHistory StoreSimulator"),
        module(
            "StoreSimulation",
            uses: "Raft RaftChecks Replica SeededRandomness StoreCore StoreHistory StoreSimulator",
            lifetimes + simulating + faultInjection),
        module("ClosedPorts"),
        module("TemporaryFiles"),
        module("Waiting"),
    ])
targets += group(
    "Tests/Programs",
    [
        program("check-replacements", uses: "Threads", linker: standalone),
        program("enumerate-crash-points", uses: "CrashPoints Store StoreCore"),
        program(
            "record-history",
            uses: "ArgumentParser Encodings PKI SeededRandomness StoreCore StoreHistory Transport Wire"),
        program("simulate-cluster", uses: "ReferenceStore StoreHistory StoreSimulation StoreSimulator"),
    ])
targets += group(
    "tools/benchmark",
    [
        program("scheduler-bench", uses: "SchedulerEngine SeededRandomness StrategyHost"),
        module("StoreBenchmark", uses: "Store StoreCore"),
        program("martlet-member-bench", uses: "Peers PKI Store StoreBenchmark"),
        program("martlet-store-bench", uses: "Store StoreBenchmark"),
    ])

// MARK: Tests

targets += group(
    "Tests",
    [
        tests("APIClient", uses: "APIClient APIErrors FakeAPI Kubernetes Logging Monitoring SeededRandomness Wire"),
        tests(
            "API",
            uses: """
                API APIClient APIErrors Audit Authentication Authorization Encodings FlowControl InProcess Kubernetes
                Monitoring PKI Registry SeededRandomness SPDY Store StoreCore Threads Validation Waiting WebSockets Wire
                """),
        tests("AccessControl", uses: "APIErrors Authentication Authorization Kubernetes Monitoring Wire"),
        tests(
            "AuditBackends",
            uses: "Audit AuditBackends Authentication Authorization KubeClient Posix TemporaryFiles Transport Wire"),
        tests("Audit", uses: "Audit Authentication Authorization CaseFiles Wire", data: ["Cases"]),
        tests("AuthorizationWebhooks", uses: "Authentication Authorization AuthorizationWebhooks Wire"),
        tests(
            "BuiltInObjects",
            uses: """
                API APIClient Authentication Authorization BuiltInObjects FakeAPI InProcess Kubernetes Logging Registry
                Store Wire
                """),
        tests(
            "Bulk",
            uses: """
                API APIErrors Authentication Authorization Bulk CaseFiles GRPC Kubernetes Registry SeededRandomness
                StoreCore Wire
                """, data: ["Cases"]),
        tests("Backups", uses: "Backups CaseFiles Registry Store StoreCore", data: ["Cases"]),
        tests("Caching", uses: "Caching SeededRandomness Wire"),
        tests("CaseFiles", uses: "CaseFiles"),
        tests("CEL", uses: "CaseFiles CEL Wire", data: ["Cases"]),
        tests("CommandSupport", uses: "CommandSupport"),
        tests("Console", uses: "Console Transport"),
        tests(
            "ControlPlane",
            uses: """
                CommandSupport Controllers ControlPlane Forwarding Joining Kubernetes Logging PKI Posix Registry Store
                TemporaryFiles Wire
                """),
        tests(
            "Controllers",
            uses: """
                APIClient APIErrors Authentication CaseFiles Controllers FakeAPI Kubernetes Logging PKI SeededRandomness
                Wire
                """, data: ["Cases"]),
        tests(
            "ControllersWithAPI",
            uses: """
                API APIClient APIErrors Authentication Authorization Controllers FakeAPI InProcess Kubernetes Logging
                PKI Registry SeededRandomness Store Wire
                """),
        tests("Crashes", uses: "Crashes Posix"),
        tests("Discovery", uses: "Discovery Examples Kubernetes Wire"),
        tests("Doctor", uses: "CaseFiles Doctor Wire", data: ["Cases"]),
        tests("ByteText", uses: "ByteText SeededRandomness"),
        tests("Encodings", uses: "Encodings"),
        tests("EtcdStorage", uses: "Etcd EtcdStorage Kubernetes SeededRandomness StoreCore StoreHistory Wire"),
        tests("Etcd", uses: "Etcd GRPC Kubernetes SeededRandomness Wire", data: ["Cases"]),
        tests("FlowControl", uses: "CaseFiles FlowControl Monitoring SeededRandomness Waiting", data: ["Cases"]),
        tests("Forwarding", uses: "API ClosedPorts Forwarding PKI Transport"),
        // The entry points for libFuzzer, which tools/faults/fuzz links. Built with the rest, so that they keep
        // compiling.
        module(
            "Fuzzing",
            uses: """
                CEL Checksum Doctor Etcd GRPC LogTape Manifests PKI Registry RegularExpressions Replica Repositories
                SeededRandomness SPDY StoreCore Transport WebSockets Wire
                """, exclude: ["Seeds"]),
        tests("Fuzzing", uses: "Fuzzing SeededRandomness"),
        tests("GRPC", uses: "GRPC PKI Transport"),
        tests("Joining", uses: "Joining"),
        tests("KeyManagement", uses: "KeyManagement PKI"),
        tests("KubeClient", uses: "ArgumentParser KubeClient TemporaryFiles Transport Wire"),
        tests(
            "Martlet",
            uses: """
                API ArgumentParser Authentication CaseFiles CommandSupport Controllers ControlPlane Encodings Joining
                KubeClient Kubernetes Manifests martlet OfflineValidation PKI Registry Scheduler SchedulerEngine
                SeededRandomness SimulatedNodes StrategyHost Wire WireProgram
                """),
        tests("Manifests", uses: "APIClient Kubernetes Manifests Wire"),
        tests("OfflineValidation", uses: "CaseFiles Manifests OfflineValidation", data: ["Cases"]),
        tests("OpenAPI", uses: "OpenAPI Wire"),
        tests("OpenIDConnect", uses: "Authentication CaseFiles OpenIDConnect PKI Wire", data: ["Cases"]),
        tests("PKI", uses: "Encodings PKI"),
        tests("Peers", uses: "ClosedPorts Joining NIOCore NIOPosix Peers PKI Transport"),
        tests("PodSecurity", uses: "CaseFiles Kubernetes PodSecurity Wire", data: ["Cases"]),
        tests("Posix", uses: "Posix TemporaryFiles"),
        tests("Raft", uses: "CaseFiles Raft RaftChecks SeededRandomness", data: ["Cases"]),
        tests("RegularExpressions", uses: "RegularExpressions Wire"),
        tests("Replica", uses: "Raft Replica StoreCore"),
        tests(
            "Repositories",
            uses: "CaseFiles Manifests OfflineValidation Posix Repositories SeededRandomness TemporaryFiles Wire",
            data: ["Cases"]),
        tests("Saturating", uses: "Saturating"),
        tests("SchedulerEngine", uses: "CaseFiles SchedulerEngine SchedulerScript SeededRandomness", data: ["Cases"]),
        tests(
            "SchedulerPlugin",
            uses: "CaseFiles CSchedulerABI PKI SchedulerEngine SchedulerScript SeededRandomness StrategyHost",
            data: ["Cases"]),
        tests(
            "Moves",
            uses: """
                APIClient APIErrors Controllers Kubernetes Moves Scheduler SchedulerEngine SeededRandomness StrategyHost
                Wire
                """),
        tests(
            "Scheduler",
            uses: """
                APIClient APIErrors Controllers FakeAPI Kubernetes Logging Monitoring Scheduler SchedulerEngine
                StrategyHost Waiting Wire
                """),
        tests("SeededRandomness", uses: "SeededRandomness"),
        tests("VolumeMatching", uses: "Saturating SeededRandomness VolumeMatching"),
        tests("Settle", uses: "APIClient APIErrors CaseFiles FakeAPI Kubernetes Settle Wire", data: ["Cases"]),
        tests("SetupFiles", uses: "Posix SetupFiles"),
        tests("SetupNetwork", uses: "Kubernetes SetupNetwork Wire"),
        tests(
            "SimulatedNodes",
            uses: "APIClient CaseFiles FakeAPI Kubernetes Logging SimulatedNodes Wire", data: ["Cases"]),
        tests("StoreCore", uses: "Checksum LogTape Raft SeededRandomness StoreCore"),
        tests("StoreHistory", uses: "StoreCore StoreHistory"),
        tests("StoreSimulation", uses: "SeededRandomness StoreCore StoreHistory StoreSimulation StoreSimulator"),
        tests("StoreSimulator", uses: "ReferenceStore SeededRandomness StoreHistory StoreSimulator"),
        tests(
            "Store",
            uses: "Checksum CrashPoints martlet-store-bench Raft Replica SeededRandomness Store StoreCore Waiting"),
        tests("Tables", uses: "APIErrors CaseFiles Examples Kubernetes Tables Wire", data: ["Cases"]),
        tests("Timeouts", uses: "Timeouts"),
        tests(
            "Transport",
            uses: "COpenSSL NIOCore NIOEmbedded NIOPosix PKI SeededRandomness Transport Waiting", data: ["Cases"]),
        tests("Validation", uses: "APIErrors CaseFiles Examples Kubernetes Validation Wire", data: ["Cases"]),
        tests("Webhooks", uses: "API ClosedPorts PKI Registry Transport Webhooks"),
        tests("Wire", uses: "CaseFiles CSchema Examples Kubernetes SeededRandomness Wire", data: ["Cases"]),
    ])

// MARK: Products

/// The shared libraries that tests of strategies load, by the names of their files.
let strategies: KeyValuePairs = [
    "spread": "Spread", "bin-packing": "BinPacking", "affinity": "Affinity", "misbehaving": "CMisbehavingPlugin",
    "released-1-4": "CReleasedPlugin14", "curious": "CCuriousPlugin", "filtering": "CFilteringPlugin",
]

var products: [Product] = strategies.map { .library(name: "martlet-\($0.key)", type: .dynamic, targets: [$0.value]) }
products += ["martlet", "martlet-wire"].map { .executable(name: $0, targets: [$0, "CCommit", "CPortability"]) }
products += ["check-replacements", "martlet-nodes", "record-history"].map {
    .executable(name: $0, targets: [$0, "CPortability"])
}
products += ["PKI", "Transport"].map { .library(name: $0, targets: [$0]) }
products.append(.library(name: "Fuzzing", type: .static, targets: ["Fuzzing"]))

// MARK: The tests of one module

extension Target {
    /// The names of the targets of this package that it uses.
    var used: [String] {
        dependencies.compactMap { if case .targetItem(let name, _) = $0 { name } else { nil } }
    }
}

/// The tests of the modules that have none of their own name.
let testedBy: [String: String] = [
    "APIErrors": "API", "Affinity": "SchedulerPlugin", "Authentication": "AccessControl",
    "Authorization": "AccessControl", "BinPacking": "SchedulerPlugin", "Checksum": "StoreCore", "InProcess": "API",
    "Kubernetes": "Wire", "KubernetesViews": "Wire", "Monitoring": "API", "Registry": "API", "SPDY": "API",
    "Spread": "SchedulerPlugin", "StrategyHost": "SchedulerPlugin", "StrategyKit": "SchedulerPlugin", "Threads": "API",
    "WebSockets": "API", "WireProgram": "Martlet",
]

// SwiftPM builds all tests into one file. `tools/test MODULE` sets this variable, which leaves only what the tests of
// the named modules need. For test support and modules in C, these are the tests that import them.
if let modules = Context.environment["MARTLET_TESTED_MODULE"], !modules.isEmpty {
    var needed: Set<String> = []
    for module in modules.split(separator: " ").map(String.init) {
        let name = (testedBy[module] ?? module) + "Tests"
        let own = targets.filter { $0.isTest && $0.name.lowercased() == name.lowercased() }
        needed.formUnion((own.isEmpty ? targets.filter { $0.isTest && $0.used.contains(module) } : own).map(\.name))
    }
    for target in targets.reversed() where needed.contains(target.name) {
        needed.formUnion(target.used)
        if target.used.contains("StrategyHost"), target.isTest { needed.formUnion(strategies.map(\.value)) }
    }
    targets.removeAll { !needed.contains($0.name) }
    products.removeAll { product in
        !strategies.contains { product.name == "martlet-\($0.key)" && needed.contains($0.value) }
    }
}

let package = Package(
    name: "martlet",
    products: products,
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/apple/swift-collections", exact: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        // SwiftNIO uses it, and allows any version.
        .package(url: "https://github.com/apple/swift-atomics.git", exact: "1.3.0"),
    ],
    targets: targets,
    cLanguageStandard: .c11,
    cxxLanguageStandard: .cxx17
)
