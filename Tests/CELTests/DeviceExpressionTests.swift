import CEL
import Testing
import Wire

@Suite struct ASelectorOfDevices {
    private static let device = DeviceInput(
        driver: "dra.example.com", allowsMultipleAllocations: true,
        attributes: [
            "bool": .bool(true), "int": .int(1), "string": .string("fish"), "version": .version("1.0.0"),
            "other.example.com/name": .bool(true),
        ],
        capacity: ["quantity": try! Quantity(parsing: "1Mi")])

    /// - Source: dynamic-resource-allocation/cel/compile_test.go has the same costs.
    @Test(
        "is evaluated and estimated as in Kubernetes",
        arguments: [
            (
                #"device.attributes["no-such-domain"].noSuchAttr.isGreaterThan(quantity("0"))"#, 6,
                "no such key: noSuchAttr"
            ),
            (#""no-such-domain" in device.attributes"#, 3, "false"),
            (#""dra.example.com" in device.attributes"#, 3, "true"),
            (#"device.driver == """#, 2, "false"),
            (#"device.driver == "dra.example.com""#, 4, "true"),
            (#"device.attributes["dra.example.com"].bool"#, 4, "true"),
            (#"device.attributes["dra.example.com"]["bool"]"#, 4, "true"),
            (#"cel.bind(dra, device.attributes["dra.example.com"], dra.bool)"#, 15, "true"),
            (#"device.attributes["other.example.com"].name"#, 4, "true"),
            (#"device.attributes["dra.example.com"].int > 0"#, 5, "true"),
            (#"device.attributes["dra.example.com"].string == "fish""#, 5, "true"),
            (#"device.attributes["dra.example.com"].version.isGreaterThan(semver("0.0.1"))"#, 6, "true"),
            (#"device.capacity["dra.example.com"].quantity.isGreaterThan(quantity("1Ki"))"#, 6, "true"),
            (
                #"!("name" in device.capacity["dra.example.com"]) || device.capacity["dra.example.com"].name"#
                    + #".isGreaterThan(quantity("1Ki"))"#, 11, "true"
            ),
            (#"device.attributes.exists_one(x, x == "dra.example.com")"#, 164, "true"),
            (#"device.attributes["dra.example.com"].exists_one(x, x == "string")"#, 133, "true"),
            (#"device.attributes["dra.example.com"].string.split("i").size() >= 2"#, 19, "true"),
            (#"device.attributes["dra.example.com"].string.matches("[^a]?ish")"#, 18, "true"),
        ])
    func costs(_ source: String, _ cost: UInt64, _ expected: String) throws {
        let expression = try DeviceExpression(source)
        #expect(expression.costMax == cost)
        var result: String
        do throws(DeviceExpression.Problem) { result = "\(try expression.selects(Self.device))" } catch {
            result = error.description
        }
        #expect(result == expected)
    }

    @Test("is refused if it may cost too much or has no boolean value")
    func refusals() throws {
        let numbers = "[1, 2, 3, 4, 5, 6, 7, 8, 9, 10]"
        let nested = (0..<7).reduce("int('1'.find('[0-9]*')) < 100") { "\(numbers).all(x\($1), \($0))" }
        #expect(try DeviceExpression(nested).isTooComplex)
        #expect(try DeviceExpression(nested).costMax == 85_555_551)
        #expect(throws: DeviceExpression.Problem.self) { try DeviceExpression("1") }
    }

    @Test("stops if it takes far more work than its estimated cost")
    func steps() throws {
        let doubled = "[dyn(1)]" + String(repeating: ".map(x, dyn([x, x]))", count: 20)
        let expression = try DeviceExpression("\(doubled) == \(doubled)")
        #expect(!expression.isTooComplex)
        let problem = #expect(throws: DeviceExpression.Problem.self) { try expression.selects(Self.device) }
        #expect(problem?.description == "operation cancelled: the evaluation exceeds the limit of 100000 steps of work")
    }
}
