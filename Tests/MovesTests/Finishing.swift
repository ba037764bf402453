import Testing

/// Runs until the commands have ended and nothing of them is left. No workload may lack a pod meanwhile.
func finish(_ world: RebalancingWorld, _ note: String = "", at location: SourceLocation = #_sourceLocation)
    async throws
{
    try await world.run(seconds: 300) {
        !$0.isFullyAvailable || $0.commands.allSatisfy { $0.result != nil } && $0.isClean
    }
    #expect(world.isFullyAvailable && world.violations == [], "\(note)", sourceLocation: location)
    #expect(world.isClean && world.commands.allSatisfy { $0.result != nil }, "\(note)", sourceLocation: location)
}
