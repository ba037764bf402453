import ArgumentParser
@testable import ControlPlane
import Testing

@testable import martlet

@Test func membersCompareOnlyFlagsThatExist() throws {
    let flags = FlagValues.all(of: try Serve.parseQuickly([]))
    #expect(SharedSettings.names.filter { flags[$0] == nil } == [])
}
