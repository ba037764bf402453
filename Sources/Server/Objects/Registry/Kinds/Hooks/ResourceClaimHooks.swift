import APIErrors
import Wire

/// For ResourceClaims and their templates.
struct ResourceClaimHooks: KindHooks {
    func errors(
        in object: Message, replacing old: Message?, _ operation: Operation, _ registry: Registry
    ) throws(APIError) -> [FieldError] {
        try DeviceClaimAccess(registry: registry, operation: operation).errors(in: object, replacing: old)
    }
}
