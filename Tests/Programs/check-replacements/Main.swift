import Glibc

/// Checks what the linker replaces in Swift's runtime (CPortability). `tools/test debug` builds this program as a release
/// and runs it. A debug build has no replacements, and fails.
@main
struct Main {
    static func main() {
        checkStrings()
        checkMutex()
    }
}

func require(_ condition: Bool, _ failure: @autoclosure () -> String) {
    guard !condition else { return }
    print("FAILED: \(failure())")
    exit(1)
}
