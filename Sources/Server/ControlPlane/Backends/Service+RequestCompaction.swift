import APIClient
import Logging
import Registry
import Store
import StoreCore

extension Service {
    static func compactingRequests(in store: Store, _ time: SystemTime) -> Service {
        Service(on: .everyMember) {
            let logger = Logger(label: "store")
            var compaction = RequestCompaction(of: store)
            while true {
                do { try await time.sleep(for: .seconds(5)) } catch { return }
                guard store.isDeciding else { continue }
                do throws(StoreError) { try await compaction.catchUp() } catch {
                    // Another server on the same etcd is doing it, or the store reports its problem itself.
                    logger.debug("the records of old creates stay for now: \(error.text)")
                }
            }
        }
    }
}
