import Console
import Testing

@Suite("A console that changes nothing")
struct ReadOnlyRuleTests {
    private static let pod = "/api/v1/namespaces/shop/pods/front"

    @Test(
        "reads, asks and tries",
        arguments: [
            ("GET", "\(pod)?watch=true"), ("GET", "\(pod)/log"), ("GET", "/api/v1/namespaces/proxy/pods"),
            ("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"),
            ("POST", "/apis/scheduling.martlet.dev/v1/schedulingsimulations"),
            ("PATCH", "\(pod)?dryRun=All&force=true"), ("DELETE", "\(pod)?dryRun=All"),
        ])
    func permitted(method: String, target: String) {
        #expect(ReadOnlyRule.permits(method, target, hasBody: method != "DELETE"))
    }

    @Test(
        "refuses changes and connections into pods",
        arguments: [
            ("PATCH", pod), ("DELETE", pod), ("POST", "/api/v1/namespaces"), ("PUT", "\(pod)?dryRun="),
            ("GET", "\(pod)/exec?command=sh"), ("GET", "\(pod)/proxy/"), ("GET", "\(pod)/%65xec"),
            ("GET", "/api/v1/nodes/node-1/proxy/run"), ("POST", "/martlet/store/compact?dryRun=All"),
            ("POST", "/%6dartlet/store/compact?dryRun=All"), ("GET", "\(pod)%2Fexec"), ("GET", "\(pod)/log/../exec"),
            ("POST", "/apis/example.com/v1/subjectaccessreviews"), ("PUT", "\(pod)?x=1;dryRun=All"),
            ("POST", "/api/v1/namespaces/shop/serviceaccounts/default/token?dryRun=All"),
        ])
    func refused(method: String, target: String) {
        #expect(!ReadOnlyRule.permits(method, target, hasBody: method != "DELETE"))
    }

    @Test("refuses a deletion whose body would replace the dry run of its query")
    func deletion() { #expect(!ReadOnlyRule.permits("DELETE", "\(Self.pod)?dryRun=All", hasBody: true)) }
}
