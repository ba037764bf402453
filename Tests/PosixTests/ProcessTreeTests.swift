import Glibc
import Testing

@testable import Posix

@Suite("Processes that a command has started")
struct ProcessTreeTests {
    @Test func haveTheCommandAsParentOrGrandparent() {
        let parents: [(pid_t, pid_t)] = [(1, 0), (5, 1), (9, 7), (7, 5), (8, 5), (6, 1)]
        #expect(ProcessTree(of: 5, parents: parents).processes == [5, 7, 8, 9])
        #expect(ProcessTree(of: 6, parents: parents).processes == [6])
    }

    @Test func areFoundWhateverTheirNames() {
        #expect(ProcessTree.parent(in: Array("12 (a) R 7) S 34 12 12 0".utf8)) == 34)
        #expect(ProcessTree.parent(in: Array("12".utf8)) == nil)
    }
}
