import Crashes
import Testing

@Suite("Work in progress")
struct WorkTableTests {
    private func pod(_ name: String) -> Activity {
        Activity(component: "scheduler").about(kind: "Pod", namespace: "a", name: name)
    }

    private func request(_ text: String = "web") -> RequestActivity {
        RequestActivity(
            verb: "get", user: text, group: "apps", resource: "deployments", subresource: "scale", namespace: text,
            name: text)
    }

    private func left(after use: (WorkTable) -> Void) -> [WorkTable.Work] {
        var bytes = [UInt8](repeating: 0, count: WorkTable.byteCount)
        unsafe bytes.withUnsafeMutableBytes { if let start = $0.baseAddress { use(unsafe WorkTable(memory: start)) } }
        return WorkTable.work(in: bytes[...])
    }

    @Test("is listed oldest first, without what has ended")
    func order() {
        let longest = pod(String(repeating: "x", count: 253))
        let work = left { table in
            let ended = table.begin(pod("ended"))
            _ = table.begin(longest)
            ended?.end()
            _ = table.begin(request())
            _ = table.begin(Activity(component: "scheduler"))
        }
        #expect(work == [.component(longest), .request(request())])
    }

    @Test("has room for components however many and long the requests are")
    func full() {
        let work = left { table in
            for _ in 0..<2_000 { _ = table.begin(request(String(repeating: "é", count: 999))) }
            _ = table.begin(pod("web"))
        }
        #expect(work.count == 769)
        #expect(work.last == .component(pod("web")))
    }

    @Test("is logged without control characters, also from a damaged file")
    func escaped() {
        #expect(
            "\(WorkTable.Work.request(request("\u{1B}\n")))"
                == "request get deployments.apps/scale %1B%0A/%1B%0A by user %1B%0A")
        for count in [0, 3, 20, 600] {
            let work = WorkTable.work(in: ([1] + [UInt8](repeating: 255, count: count))[...])
            #expect(work.map { $0.description.allSatisfy(\.isASCII) } == [true])
        }
    }
}
