import API
import ArgumentParser
import ByteText
import ControlPlane
import Glibc
import Logging

/// The flags of `martlet dev` that inject faults.
struct FaultFlags: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Give API faults to the clients whose user name or User-Agent begins with this: 429 and 5xx, lost responses "
                + "to writes, and watches that are late, end or expire. Each is logged.", valueName: "prefix"))
    var faults: String?
    @Option(help: ArgumentHelp("Number that selects the faults. (default: 1)", valueName: "n")) var faultSeed: String?

    func injected() throws(SettingError) -> InjectedFaults? {
        try Self.faults(prefix: ("--faults", faults), seed: ("--fault-seed", faultSeed))
    }

    /// An empty variable is like a missing one.
    static func fromEnvironment(isUnderEnvtest: Bool) throws(SettingError) -> InjectedFaults? {
        func variable(_ name: String) -> (name: String, value: String?) {
            let value: String? = unsafe getenv(name).map { unsafe String(cString: $0) }
            return (name, value == "" ? nil : value)
        }
        let prefix: (name: String, value: String?) = variable("MARTLET_ENVTEST_FAULTS")
        guard isUnderEnvtest || prefix.value == nil else {
            throw SettingError(prefix.name, "needs Martlet's etcd binary: a real cluster gets no faults")
        }
        return try faults(prefix: prefix, seed: variable("MARTLET_ENVTEST_FAULT_SEED"))
    }

    private static func faults(prefix: (name: String, value: String?), seed: (name: String, value: String?))
        throws(SettingError) -> InjectedFaults?
    {
        guard let text = prefix.value else {
            guard seed.value == nil else { throw SettingError(seed.name, "needs \(prefix.name)") }
            return nil
        }
        guard !text.isEmpty else { throw SettingError(prefix.name, "needs the start of a user name or a User-Agent") }
        guard let number = UInt64(seed.value ?? "1") else { throw SettingError(seed.name, "takes a number from 0 on") }
        return InjectedFaults(prefix: text, seed: number) { Logger(label: "fault").warning("\($0)") }
    }
}
