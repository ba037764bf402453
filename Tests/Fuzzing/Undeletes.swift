import Registry

/// The body of an undelete request. Its entries survive another encoding, and their objects are read or rejected.
func feedUndelete(_ input: [UInt8]) {
    guard let entries = try? SnapshotEntry.all(in: input) else { return }
    let again = try? SnapshotEntry.all(in: SnapshotEntry.body(of: entries))
    promise(again == entries, "snapshot entries change when they are encoded again")
    for entry in entries { _ = try? ObjectOutline(entry.value, at: entry.key) }
}
