import ArgumentParser
import Posix
import WireProgram

/// The program `martlet-wire` on its own. An installed one is `martlet`, called by this name.
@main
struct Main {
    static func main() async {
        MartletWire.runRendererIfAsked()
        await MartletWire.run(ProcessArguments.words)
    }
}
