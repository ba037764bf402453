import API
import ArgumentParser
import CommandSupport
import ControlPlane
import Glibc
import Logging

/// The flags of `martlet dev` that inject faults.
struct FaultFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Give API faults to the clients whose user name or User-Agent begins with this: 429 and 5xx, lost responses "
                + "to writes, and watches that are late, end or expire. Fails if none was injected. Takes a "
                + "comma-separated list. This flag is a preview.",
            valueName: "prefix"))
    var faults: [String] = []
    @Option(help: ArgumentHelp("Selects the faults. Run six consecutive seeds. (default: 1)", valueName: "n"))
    var faultSeed: String?

    func injected() throws(SettingError) -> InjectedFaults? {
        try Self.faults(prefixes: ("--faults", faults), seed: ("--fault-seed", faultSeed)) {
            Logger(label: "fault").warning("\($0)")
        }
    }

    /// An empty variable is like a missing one.
    static func fromEnvironment(isUnderEnvtest: Bool) throws(SettingError) -> InjectedFaults? {
        func variable(_ name: String) -> (name: String, value: String?) {
            let value: String? = unsafe getenv(name).map { unsafe String(cString: $0) }
            return (name, value == "" ? nil : value)
        }
        let (name, text): (String, String?) = variable("MARTLET_ENVTEST_FAULTS")
        guard isUnderEnvtest || text == nil else {
            throw SettingError(name, "needs Martlet's etcd binary: a real cluster gets no faults")
        }
        return try faults(
            prefixes: (name, text.map { [$0] } ?? []), seed: variable("MARTLET_ENVTEST_FAULT_SEED"),
            log: EnvtestFaults.log)
    }

    private static func faults(
        prefixes: (name: String, lists: [String]), seed: (name: String, value: String?),
        log: @escaping @Sendable (String) -> Void
    )
        throws(SettingError) -> InjectedFaults?
    {
        let all: [String] = prefixes.lists.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }
            .map { String($0) }
        guard !all.isEmpty else {
            guard seed.value == nil else { throw SettingError(seed.name, "needs \(prefixes.name)") }
            return nil
        }
        guard !all.contains(where: \.isEmpty) else {
            throw SettingError(prefixes.name, "needs the start of a user name or a User-Agent")
        }
        guard let number = UInt64(seed.value ?? "1") else { throw SettingError(seed.name, "takes a number from 0 on") }
        return InjectedFaults(prefixes: all, seed: number, log: log)
    }
}
