/// Why setup has left a file or directory as it was.
package struct Refusal: Error, CustomStringConvertible {
    package let description: String
}
