import SeededRandomness
import StoreCore
import StoreHistory

/// A client that watches, and continues at another member when a watch ends.
struct Watcher {
    let number: Int
    let store: any RecordedStore
    let recorder: Recorder
    let range: KeyRange
    var chance: SeededRandom
    /// Whether it occasionally cancels a watch and continues at another member.
    let isRestless: Bool
    let position: WatchPosition

    init(
        _ number: Int, _ store: any RecordedStore, _ recorder: Recorder, _ range: KeyRange,
        isRestless: Bool, seed: UInt64
    ) {
        (self.number, self.store, self.recorder, self.range) = (number, store, recorder, range)
        (self.isRestless, chance) = (isRestless, SeededRandom(seed: seed))
        position = WatchPosition(recorder.start)
    }

    /// Watches until the task is cancelled.
    mutating func run() async {
        while !Task.isCancelled {
            let isAlive = await watchOnce(at: chance.below(store.memberCount))
            // Waits longer before the next attempt if the member did not respond.
            guard await pause(.milliseconds(isAlive ? 1 : 50 + chance.below(100))) else { return }
        }
    }

    /// Returns whether it received anything.
    private mutating func watchOnce(at member: Int) async -> Bool {
        let (store, recorder, position) = (store, recorder, position)
        let before = position.revision
        let call = WatchCall(range, from: before.next, wantsPrevious: store.traits.isWhole)
        let timeout = Duration.milliseconds(300 + chance.below(4000))
        let isRestless = isRestless
        let number = recorder.watch(client: number, call)
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                await store.watch(call, at: member) { content in
                    recorder.deliver(number, content)
                    position.record(content)
                }
            }
            group.addTask {
                var last = position.revision
                // A steady watcher leaves a member that sends nothing while other watchers receive newer changes.
                while await pause(timeout) {
                    if isRestless || (position.revision == last && recorder.newest > last) { return }
                    last = position.revision
                }
            }
            await group.next()
            group.cancelAll()
        }
        return position.revision > before
    }
}
