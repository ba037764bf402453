import Synchronization

/// The work in progress, in memory that outlives the process. No handler runs at SIGKILL, so the next process reads it.
///
/// A slot has a tag, which is 0 while the slot is free, a sequence number of eight bytes, and texts, each after one
/// byte with its length. Long texts are cut off. Beginning and ending work makes no system call and allocates nothing.
@safe package final class WorkTable: @unchecked Sendable {
    package enum Work: Equatable, Sendable, CustomStringConvertible {
        case component(Activity)
        case request(RequestActivity)

        package var description: String {
            switch self {
            case .component(let activity): activity.description
            case .request(let request): StringSink.text { request.describe(to: &$0) }
            }
        }
    }

    /// One task owns a slot until it calls ``end()``.
    package struct Slot: Sendable {
        fileprivate let table: WorkTable
        fileprivate let start: Int
        private var used: Int = WorkTable.textsOffset

        fileprivate init(_ table: WorkTable, start: Int, sequence: UInt64) {
            self.table = table
            self.start = start
            unsafe table.memory.storeBytes(of: sequence.bigEndian, toByteOffset: start + 1, as: UInt64.self)
        }

        package func end() {
            publish(.free)
            table.state.withLock { $0.free.append(start) }
        }

        fileprivate mutating func append(_ text: String, bytesMax: Int = 100) {
            guard used < WorkTable.slotBytes else { return }
            var text: String = text
            let room: Int = min(bytesMax, WorkTable.slotBytes - used - 1)
            let place = unsafe table.memory + start + used
            used += text.withUTF8 { bytes in
                let count: Int = min(bytes.count, room)
                unsafe place.storeBytes(of: UInt8(count), as: UInt8.self)
                if let first = bytes.baseAddress { unsafe (place + 1).copyMemory(from: first, byteCount: count) }
                return count + 1
            }
        }

        /// The tag is written last, so that a kill leaves no slot with parts of two entries.
        fileprivate func publish(_ tag: Tag) {
            atomicMemoryFence(ordering: .releasing)
            unsafe table.memory.storeBytes(of: tag.rawValue, toByteOffset: start, as: UInt8.self)
        }
    }

    fileprivate enum Tag: UInt8 { case free, component, request }

    private struct State {
        /// Offsets of slots. The last freed slot is used first, so that few pages are ever written.
        var free: [Int] = (0..<WorkTable.slotCount).reversed().map { $0 * WorkTable.slotBytes }
        var sequence: UInt64 = 0
    }

    package static var byteCount: Int { slotCount * slotBytes }
    private static let slotCount: Int = 1024
    /// Requests cannot take the last slots.
    private static let slotsForComponents: Int = 256
    private static let slotBytes: Int = 512
    private static let textsOffset: Int = 9
    private static let installed: Mutex<WorkTable?> = Mutex(nil)

    /// The table in which activities are recorded; nil if the process has none.
    package static var shared: WorkTable? { installed.withLock { $0 } }

    private let memory: UnsafeMutableRawPointer
    private let state: Mutex<State> = Mutex(State())

    /// - Parameter memory: ``byteCount`` zeros that outlive the table.
    package init(memory: UnsafeMutableRawPointer) { unsafe self.memory = memory }

    /// Makes this the ``shared`` table, unless there is one.
    package func install() { Self.installed.withLock { $0 = $0 ?? self } }

    /// Returns nil if the table is full, and for a component as a whole, which runs all the time.
    package func begin(_ activity: Activity) -> Slot? {
        guard !activity.name.isEmpty || !activity.strategy.isEmpty, var slot = take(leaving: 0)
        else { return nil }
        slot.append(activity.component)
        slot.append(activity.strategy)
        slot.append(activity.kind)
        slot.append(activity.namespace)
        slot.append(activity.name, bytesMax: 255)
        slot.publish(.component)
        return slot
    }

    /// Returns nil if the table is full.
    package func begin(_ request: RequestActivity) -> Slot? {
        guard var slot = take(leaving: Self.slotsForComponents) else { return nil }
        slot.append(request.verb)
        slot.append(request.user, bytesMax: 160)
        slot.append(request.group)
        slot.append(request.resource)
        slot.append(request.subresource)
        slot.append(request.namespace)
        slot.append(request.name, bytesMax: 255)
        slot.publish(.request)
        return slot
    }

    private func take(leaving reserved: Int) -> Slot? {
        let taken: (start: Int, sequence: UInt64)? = state.withLock { state in
            guard state.free.count > reserved else { return nil }
            state.sequence += 1
            return (state.free.removeLast(), state.sequence)
        }
        return taken.map { Slot(self, start: $0.start, sequence: $0.sequence) }
    }

    /// Returns the work in a table's bytes, oldest first. Accepts any bytes.
    package static func work(in bytes: ArraySlice<UInt8>) -> [Work] {
        stride(from: 0, to: min(bytes.count, byteCount), by: slotBytes)
            .map { bytes.dropFirst($0).prefix(slotBytes) }
            .filter { $0.first != Tag.free.rawValue }
            .sorted { $0.dropFirst().lexicographicallyPrecedes($1.dropFirst()) }
            .compactMap(work(inSlot:))
    }

    private static func work(inSlot slot: ArraySlice<UInt8>) -> Work? {
        var rest: ArraySlice<UInt8> = slot.dropFirst(textsOffset)
        func next() -> String {
            let count = Int(rest.popFirst() ?? 0)
            defer { rest = rest.dropFirst(count) }
            return String(decoding: rest.prefix(count), as: UTF8.self)
        }
        switch slot.first.flatMap(Tag.init) {
        case .component:
            var activity = Activity(component: next())
            activity.strategy = next()
            activity.kind = next()
            activity.namespace = next()
            activity.name = next()
            return .component(activity)
        case .request:
            return .request(
                RequestActivity(
                    verb: next(), user: next(), group: next(), resource: next(), subresource: next(), namespace: next(),
                    name: next()))
        case .free, nil: return nil
        }
    }
}
