import Posix

/// Prints one line, with its control characters escaped. Shadows Swift's `print` in all commands.
func print(_ line: String, terminator: String = "\n") { Swift.print(line.printable, terminator: terminator) }

/// Prints a text whose line feeds are the program's own.
func printLines(_ text: String) { for line in text.printableLines { print(line) } }
