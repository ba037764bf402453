import Saturating
import SeededRandomness
import Testing
import VolumeMatching

@Suite("The index of free volumes")
struct VolumeIndexTests {
    private func traits(_ random: inout some RandomNumberGenerator) -> VolumeTraits {
        VolumeTraits(
            storageClass: Bool.random(using: &random) ? "a" : "b",
            mode: Int.random(in: 0..<8, using: &random) == 0 ? "Block" : "Filesystem",
            accessModes: Set(["ReadWriteOnce", "ReadWriteMany"].filter { _ in Bool.random(using: &random) }),
            bytes: SaturatingInt(Int64.random(in: 0..<6, using: &random)))
    }

    @Test("it finds the volume that a search through all finds", arguments: Seeds.each(0..<4))
    func likeAFullSearch(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        var index = VolumeIndex()
        var volumes: [String: (traits: VolumeTraits, team: String)] = [:]
        var foundCount = 0
        for _ in 0..<500 {
            let name = "v\(Int.random(in: 0..<60, using: &random))"
            if Int.random(in: 0..<4, using: &random) == 0 {
                volumes[name] = nil
                index.remove(name)
            } else {
                let volume = (traits: traits(&random), team: "\(Int.random(in: 0..<4, using: &random))")
                volumes[name] = volume
                index.insert(name, volume.traits, tags: [.label("team", volume.team)])
            }
            let request = traits(&random)
            let teams = Bool.random(using: &random) ? nil : ["0", "\(Int.random(in: 1..<5, using: &random))"]
            let accepted = volumes.filter { teams?.contains($0.value.team) ?? true }
            let expected = accepted.filter { $0.value.traits.satisfies(request) }
                .map { ($0.value.traits.accessModes.count, $0.value.traits.bytes, $0.key) }.min { $0 < $1 }?.2
            let hints: [[VolumeIndex.Tag]] = teams.map { [$0.map { .label("team", $0) }, [.all]] } ?? []
            #expect(index.best(for: request, hints: hints) { accepted[$0] != nil } == expected)
            if expected != nil { foundCount += 1 }
        }
        #expect(foundCount > 100)
    }

    @Test("a search reads one volume, however many are too small or have other labels")
    func work() {
        var index = VolumeIndex()
        for number in 0..<1000 {
            let traits = VolumeTraits(storageClass: "a", bytes: SaturatingInt(Int64(number)))
            index.insert("v\(number)", traits, tags: [.label("app", "shop"), .label("disk", "\(number)")])
        }
        var read: [String] = []
        func accept(_ name: String) -> Bool {
            read.append(name)
            return true
        }
        _ = index.best(for: VolumeTraits(storageClass: "a", bytes: 700), hints: [], where: accept)
        let hints: [[VolumeIndex.Tag]] = [[.label("app", "shop")], [.label("disk", "900")]]
        _ = index.best(for: VolumeTraits(storageClass: "a"), hints: hints, where: accept)
        #expect(read == ["v700", "v900"])
    }
}
