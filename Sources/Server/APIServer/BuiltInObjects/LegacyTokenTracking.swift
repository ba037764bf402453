import APIClient
import APIErrors
public import Authentication
import Kubernetes
import Logging
import Wire

extension BuiltInObjects {
    /// Labels the Secrets of long-lived service account tokens with the day of their last use, until the task is
    /// cancelled.
    public func record(_ uses: TokenUses) async {
        var last: TokenUses.Use?
        // Until the label is visible, each request with the token is another use.
        for await use in uses.stream where use != last {
            let json = "{\"metadata\":{\"labels\":{\"kubernetes.io/legacy-token-last-used\":\"\(use.day)\"}}}"
            do throws(APIError) {
                _ = try await client.patch(
                    ResourceAddress(CoreV1.Secret.messageType, namespace: use.namespace, name: use.secret),
                    Patch(.merge, json: json), WriteOptions())
                last = use
            } catch {
                logger.info("the use of the token \(use.namespace)/\(use.secret) is not recorded: \(error.message)")
            }
        }
    }
}

extension BuiltInObject {
    /// Since when uses are recorded, for the cleaner of these tokens.
    static func legacyTokenTracking(now: Timestamp) -> BuiltInObject {
        BuiltInObject(
            CoreV1.ConfigMap {
                $0.metadata.namespace = "kube-system"
                $0.metadata.name = "kube-apiserver-legacy-service-account-token-tracking"
                $0.data = ["since": String(now.rfc3339.prefix(10))]
            })
    }
}
