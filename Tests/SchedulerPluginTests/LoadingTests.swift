import CSchedulerABI
import Foundation
import PKI
import StrategyHost
import Testing

@Suite struct LoadingAStrategy {
    @Test(arguments: ["spread", "bin-packing", "affinity"])
    func saysWhatItIs(id: String) throws {
        let directory = try PluginDirectory(id)
        let strategy = try directory.load(id)
        #expect(strategy.id == id)
        #expect(strategy.version == ["spread": "1.1.0", "bin-packing": "1.3.0", "affinity": "1.1.0"][id])
        #expect(strategy.sha256.count == 64)
        #expect(PluginLoader(directory: directory.path).available() == [id])
    }

    @Test(arguments: [
        (#"{}"#, nil),
        (#" { "podTopologySpread" : 5, "nodeAffinity":0 } "#, nil),
        (#"{"other": 1}"#, "the configuration has an unknown setting; remove other"),
        (#"{"nodeAffinity": 101}"#, "a setting is not between 0 and 100"),
        (#"{"nodeAffinity": 18446744073709551617}"#, "a setting is not between 0 and 100"),
        (#"{"nodeAffinity": "1"}"#, "the configuration is not an object of whole numbers"),
        (#"{"nodeAffinity": 1"#, "the configuration is not an object of whole numbers"),
        (#"{"nodeAffinity"#, "the configuration is not an object of whole numbers"),
        (#"{"byUsage": true, "nodeAffinity": 1}"#, nil), (#"{"byUsage": false}"#, nil),
        (#"{"byUsage": "true"}"#, "write true or false, without quotes, as the value of byUsage"),
        (#"{"byUsage": 1}"#, "write true or false, without quotes, as the value of byUsage"),
        (#"{} {}"#, "something follows the configuration"),
        (#"[]"#, "the configuration is not a JSON object"),
        (#""#, "the configuration is not a JSON object"),
    ])
    func readsItsConfiguration(config: String, complaint: String?) throws {
        let expected = complaint.map { "strategy spread refuses its configuration: \($0)" }
        #expect(try PluginDirectory("spread").refusal("spread", config: config) == expected)
    }

    @Test(arguments: [
        (#"{"priceLabel": "example.com/price", "fullness": 1, "shape": 2, "replicas": 3, "nodeAffinity": 4}"#, nil),
        (#"{"targetUtilization": 60}"#, "refuses its configuration: targetUtilization needs byUsage: true"),
        (#"{"targetUtilization": 60, "byUsage": true}"#, nil),
        (#"{"priceLabel": 1}"#, "refuses its configuration: a label key is not a string"),
        (#"{"priceLabel": ""}"#, #"selects "", which is not a label key"#),
        (#"{"priceLabel": "a b"}"#, #"selects "a b", which is not a label key"#),
        (
            #"{"applicationLabel": "app"}"#,
            "refuses its configuration: the configuration has an unknown setting; remove applicationLabel"
        ),
    ])
    func readsALabelKey(config: String, complaint: String?) throws {
        let refusal = try PluginDirectory("bin-packing").refusal("bin-packing", config: config)
        #expect(refusal == complaint.map { "strategy bin-packing \($0)" })
    }

    @Test func refusesWhatIsNotThere() throws {
        let directory = try PluginDirectory("spread")
        #expect(
            directory.refusal("binpacking")
                == "there is no strategy binpacking in DIR, which has spread; Martlet includes affinity, bin-packing")
        #expect(
            try PluginDirectory().refusal("spread")
                == "there is no strategy spread in DIR, which has none")
        let words = "a strategy's name is made of at most 63 lower-case letters, digits and hyphens"
        for name in ["", "../spread", "Spread", "-x", String(repeating: "a", count: 64)] {
            #expect(directory.refusal(name) == words)
        }
    }

    @Test func refusesFilesThatOthersMayChange() throws {
        #expect(
            try PluginDirectory("spread", mode: 0o777).refusal("spread")
                == "DIR/libmartlet-spread.so may be written to by others than its owner")
        #expect(
            try PluginDirectory("spread", mode: 0o775).refusal("spread")
                == "DIR/libmartlet-spread.so may be written to by others than its owner")
        let directory = try PluginDirectory()
        try FileManager.default.createDirectory(
            atPath: "\(directory.path)/libmartlet-folder.so", withIntermediateDirectories: true)
        #expect(directory.refusal("folder") == "DIR/libmartlet-folder.so is not a regular file")
    }

    @Test func refusesWhatIsNoLibrary() throws {
        let directory = try PluginDirectory("spread") { $0 = Array("no library".utf8) }
        let refusal = try #require(directory.refusal("spread"))
        #expect(refusal.hasPrefix("strategy spread can't be loaded: "))
    }

    /// Changes two bytes of the exported constant, counted from its magic number.
    private func changed(_ offset: Int, to value: UInt16) throws -> String? {
        let directory = try PluginDirectory("released-1-4") { bytes in
            // Its size, and the magic number.
            let beginning = [160, 0, 0, 0] + Array("MSCH".utf8)
            for start in 4..<(bytes.count - 8)
            where bytes[start] == beginning[4]
                && Array(bytes[(start - 4)..<(start + 4)]) == beginning
            {
                bytes[start + offset] = UInt8(truncatingIfNeeded: value)
                bytes[start + offset + 1] = UInt8(truncatingIfNeeded: value >> 8)
            }
        }
        return directory.refusal("released-1-4")
    }

    @Test func refusesOtherVersionsOfTheInterface() throws {
        #expect(
            try changed(0, to: 0) == "strategy released-1-4 is no scheduling strategy: "
                + "its magic number is wrong")
        let speaks = "strategy released-1-4 speaks version"
        #expect(try changed(4, to: 2) == "\(speaks) 2.4 of the interface, the server 1.5")
        #expect(try changed(6, to: 6) == "\(speaks) 1.6 of the interface, the server 1.5")
        #expect(
            try changed(-4, to: 64) == "strategy released-1-4 exports a constant of 64 bytes, "
                + "which is too short")
    }

    @Test(arguments: [0, 3] as [UInt16])
    func asksToRebuildALibraryBeforeVersion1_4(minor: UInt16) throws {
        let built = "strategy released-1-4 was built for version 1.\(minor) of the interface"
        let remedy = "rebuild it with the current martlet_scheduler.h, or in Rust with abi_minor 4"
        #expect(try changed(6, to: minor) == "\(built), and the server needs 1.4 or later: \(remedy)")
    }

    /// The example in Rust declares only these fields.
    @Test func acceptsAConstantThatEndsAfterGetExtension() throws { #expect(try changed(-4, to: 120) == nil) }

    @Test func refusesALibraryUnderAnotherName() throws {
        let directory = try PluginDirectory("spread")
        try FileManager.default.moveItem(
            atPath: "\(directory.path)/libmartlet-spread.so",
            toPath: "\(directory.path)/libmartlet-other.so")
        #expect(directory.refusal("other") == "strategy other calls itself spread")
    }

    @Test func refusesWhatFailsItsOwnTest() throws {
        let directory = try PluginDirectory("misbehaving")
        #expect(
            directory.refusal("misbehaving", config: "create")
                == "strategy misbehaving refuses its configuration: it was told to")
        #expect(
            directory.refusal("misbehaving", config: "self-test")
                == "strategy misbehaving fails its own test: it gives no reason")
        #expect(directory.refusal("misbehaving") == nil)
    }

    @Test func knowsTheTextOfItsHeader() throws {
        let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let header = root.appendingPathComponent(
            "Sources/SchedulerPlugins/CSchedulerABI/include/martlet_scheduler.h")
        let sha256 = SHA256.hexDigest(Array(try Data(contentsOf: header)))
        #expect(
            MARTLET_SCHEDULER_HEADER_SHA256 == sha256,
            "write this number into martlet_scheduler_hash.h")
    }
}
