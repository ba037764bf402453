import ArgumentParser
import NodesProgram
import Posix

/// The program `martlet-nodes` on its own. An installed one is `martlet`, called by this name.
@main
struct Main {
    static func main() async { await MartletNodes.main(ProcessArguments.words) }
}
