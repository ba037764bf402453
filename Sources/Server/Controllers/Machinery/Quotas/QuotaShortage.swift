import APIErrors
import Wire

/// What an object needs of a quota that has refused it.
struct QuotaShortage: Hashable, Sendable {
    let quota: String
    /// Only the resources that have not sufficed.
    let amounts: [String: Quantity]
}

extension QuotaShortage {
    /// Returns nil for other errors.
    ///
    /// Admission can change what an object uses, and Kubernetes' API reports the result only in the message:
    /// `exceeded quota: team, requested: cpu=2,pods=1, used: ...`
    init?(_ error: APIError) {
        guard error.trigger == .quota else { return nil }
        let words: [Substring] = Array(error.message.split(separator: " ").suffix(7))
        guard words.count == 7, words[1] == "requested:" else { return nil }
        var amounts: [String: Quantity] = [:]
        for pair in words[2].split(separator: ",") {
            let sides: [Substring] = pair.split(separator: "=")
            guard sides.count == 2 else { return nil }
            do throws(QuantityError) { amounts[String(sides[0])] = try Quantity(parsing: sides[1]) } catch {
                return nil
            }
        }
        self.init(quota: String(words[0].dropLast()), amounts: amounts)
    }
}

/// What is left of the quotas of a namespace.
struct QuotaRoom: Sendable {
    /// By quota and resource. What has no entry is not limited.
    var amounts: [String: [String: Quantity]] = [:]

    /// Returns false, and takes nothing, if `need` does not fit.
    mutating func take(_ need: QuotaShortage) -> Bool {
        guard var left = amounts[need.quota] else { return true }
        for (resource, amount) in need.amounts {
            guard let rest = left[resource].map({ $0 - amount }) else { continue }
            guard rest.sign >= 0 else { return false }
            left[resource] = rest
        }
        amounts[need.quota] = left
        return true
    }
}
