import Caching
import CEL
import SchedulerEngine
import Synchronization
import Wire

/// Evaluates the selectors of claims and classes, which are compiled once.
final class DeviceSelectors: DeviceSelecting {
    private typealias Compiled = Result<DeviceExpression, DeviceExpression.Problem>
    private let expressions = Mutex(BoundedCache<TextKey, Compiled>(bytesMax: 16 << 20))

    func selects(
        _ device: DeviceDescription, of driver: String, by source: String, steps: inout Int
    ) throws(DeviceSelectorError) -> Bool {
        steps += 10 * (1 + device.attributes.count + device.capacity.count)
        return try Budget.counting(steps: &steps) { () throws(DeviceSelectorError) in
            try selects(device, of: driver, by: source)
        }
    }

    private func selects(
        _ device: DeviceDescription, of driver: String, by source: String
    ) throws(DeviceSelectorError) -> Bool {
        let expression: DeviceExpression
        do throws(DeviceExpression.Problem) { expression = try compiled(source).get() } catch {
            throw DeviceSelectorError("CEL compile error: \(error)")
        }
        do throws(DeviceExpression.Problem) { return try expression.selects(DeviceInput(device, of: driver)) } catch {
            throw DeviceSelectorError("CEL runtime error: \(error)")
        }
    }

    private func compiled(_ source: String) -> Compiled {
        if let known = expressions.withLock({ $0.value(for: TextKey(source)) }) { return known }
        let compiled: Compiled
        do throws(DeviceExpression.Problem) { compiled = .success(try DeviceExpression(source)) } catch {
            compiled = .failure(error)
        }
        // Each character may be a node of the compiled expression.
        expressions.withLock { $0.insert(compiled, for: TextKey(source), bytes: 64 * source.utf8.count) }
        return compiled
    }
}

extension DeviceInput {
    fileprivate init(_ device: DeviceDescription, of driver: String) {
        self.init(
            driver: driver, allowsMultipleAllocations: device.isShareable,
            attributes: device.attributes.mapValues { attribute in
                switch attribute {
                case .int(let int): .int(int)
                case .bool(let bool): .bool(bool)
                case .string(let text): .string(text)
                case .version(let text): .version(text)
                case .unsupported: .unsupported
                }
            }, capacity: device.capacity.mapValues { Quantity($0.amount) })
    }
}
