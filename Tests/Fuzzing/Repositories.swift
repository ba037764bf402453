import Repositories
import Wire

/// A settings file, a string with placeholders, or the JSON schema of a catalog.
func feedRepositoryFile(_ input: [UInt8]) {
    do throws(RepositoryError) { _ = try RepositorySettings(input, file: "input") } catch {
        promise(error.description.hasPrefix("input:"), "an error lacks its file: \(input)")
    }
    var end = 0
    for range in Placeholder.all(in: input).map(\.range) {
        promise(end <= range.lowerBound && range.upperBound <= input.count, "placeholders overlap: \(input)")
        end = range.upperBound
    }
    if case .map(let schema)? = try? Value(json: input) { _ = CatalogSchema.structural(schema).json }
}
