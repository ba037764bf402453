internal import Glibc

/// Logarithms of small integers, for the weight of pods by the number of topology domains.
enum NaturalLogarithm {
    static func of(_ number: Int) -> Double { log(Double(number)) }
}
