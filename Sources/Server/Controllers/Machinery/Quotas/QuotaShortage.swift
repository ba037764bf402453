import APIClient
import APIErrors
import Wire

/// One limit of a quota.
struct QuotaResource: Hashable, Sendable {
    let quota: String
    let name: String
}

/// What an object needs of a quota that has refused it.
struct QuotaShortage: Hashable, Sendable {
    /// Only the resources that have not sufficed.
    var amounts: [QuotaResource: Quantity]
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
        amounts = [:]
        for pair in words[2].split(separator: ",") {
            let sides: [Substring] = pair.split(separator: "=")
            guard sides.count == 2 else { return nil }
            let resource: QuotaResource = QuotaResource(quota: String(words[0].dropLast()), name: String(sides[0]))
            do throws(QuantityError) { amounts[resource] = try Quantity(parsing: sides[1]) } catch { return nil }
        }
    }
}

/// What is left of the quotas of a namespace.
struct QuotaRoom: Sendable {
    /// What has no entry is not limited.
    var amounts: [QuotaResource: Quantity] = [:]
    /// Of the newest quota.
    var revision: ResourceVersion = ResourceVersion(0)

    func fits(_ need: QuotaShortage) -> Bool {
        need.amounts.allSatisfy { (amounts[$0.key]?.compare($0.value) ?? 0) >= 0 }
    }

    /// Returns false, and takes nothing, if `need` does not fit.
    mutating func take(_ need: QuotaShortage) -> Bool {
        guard fits(need) else { return false }
        for (resource, amount) in need.amounts { amounts[resource] = amounts[resource].map { $0 - amount } }
        return true
    }
}
