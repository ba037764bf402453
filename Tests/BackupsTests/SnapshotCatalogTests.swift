import Store
import StoreCore
import Testing

@testable import Backups

struct SnapshotCatalogTests {
    @Test(
        "retention keeps the newest snapshots, and the last one before a large loss",
        arguments: [
            ([100, 101, 102, 103], [2, 3]),
            ([100, 100, 1, 1, 1, 1], [1, 4, 5]),
            // A deletion that spans a snapshot.
            ([1000, 1000, 400, 1, 1, 1], [1, 2, 4, 5]),
            ([1000, 500, 250, 120, 60, 1, 1], [0, 3, 4, 5, 6]),
            ([1000, 990, 1, 1, 1], [0, 1, 3, 4]),
            // The objects are back.
            ([100, 1, 1, 1, 100], [3, 4]),
            ([100, 60, 60], [1, 2]),
            ([8, 1, 1], [1, 2]),
        ])
    func retention(objects: [Int], kept: [Int]) {
        var catalog = SnapshotCatalog()
        for (index, count) in objects.enumerated() {
            // The clock runs backward.
            catalog.entries.append(.init(path: "\(index)", takenAt: Int64(1000 - index), objects: count))
            let expired = catalog.expired(retention: 2)
            catalog.entries.removeAll(where: expired.contains)
        }
        #expect(catalog.entries.map(\.path) == kept.map { "\($0)" })
    }

    @Test(
        "a restart continues the interval, whatever the clock has done",
        arguments: [(1000, 60), (1045, 15), (1060, 0), (9_999_999, 0), (999, 0), (0, 0)])
    func delay(now: Int, seconds: Int) {
        let catalog = SnapshotCatalog(entries: [.init(path: "a", takenAt: 1000, objects: 1)])
        #expect(catalog.delay(interval: .seconds(60), now: Int64(now)) == .seconds(seconds))
    }

    @Test(
        "a restore one second after another begins a million revisions later, even with a wrong clock",
        arguments: [453, 64_310_399_000_000, 900_000_000_000_000], [60_000_000, 1_800_000_000_000_000])
    func revisions(snapshot: Int, now: Int) {
        let skips = [now, now + 1_000_000].map {
            Restoration.revisionsSkipped(after: Revision(Int64(snapshot)), now: Int64($0))
        }
        #expect(skips[0] >= 1_000_000)
        #expect(skips[1] - skips[0] == 1_000_000)
    }
}
