import ArgumentParser
import Scheduler

/// The flags that give nodes their prices.
struct PriceFlags: ParsableArguments {
    @Option(help: ArgumentHelp("Price of an instance type, in any unit. May be repeated.", valueName: "type=price"))
    var price: [String] = []
    @Option(help: ArgumentHelp("Node label that has the node's price.", valueName: "label")) var priceLabel: String?

    var isSet: Bool { !price.isEmpty || priceLabel != nil }

    func validate() throws { _ = try pricing() }

    func pricing() throws -> NodePricing {
        var pricing = NodePricing(label: priceLabel)
        for entry in price {
            let parts: [String] = entry.split(separator: "=").map(String.init)
            guard parts.count == 2, let amount = NodePricing.price(parts[1]) else {
                throw ValidationError(
                    "--price takes an instance type and a number, such as m5.large=0.096, not \(entry)")
            }
            pricing.byInstanceType[parts[0]] = amount
        }
        return pricing
    }
}
