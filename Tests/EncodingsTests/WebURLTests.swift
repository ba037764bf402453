import Encodings
import Testing

@Suite("URLs")
struct WebURLTests {
    @Test("have the parts that Go finds")
    func parts() throws {
        let url = try WebURL(parsing: "HTTPS://a:%62@[fe80::1%25eth0]:8443/b c?d=e#f")
        #expect(url.scheme == "https")
        #expect(url.host == "[fe80::1%eth0]:8443")
        #expect(url.hostname == "fe80::1%eth0")
        #expect(url.target == "/b%20c?d=e")
        #expect(url.fragment == "f")
        #expect(url.basicAuthorization == "Basic YTpi")
    }

    @Test(
        "name a server if they have a host and a port of 16 bits",
        arguments: [
            ("https://a", 443), ("https://a:", 443), ("https://[::1]", 443), ("https://a:1?b", 1),
            ("https://a:65536", nil), ("https://:1", nil), ("https:a", nil),
        ] as [(String, Int?)])
    func ports(text: String, port: Int?) throws {
        #expect(try WebURL(parsing: text).server(defaultPort: 443)?.port == port)
    }

    @Test(
        "with a wrong scheme, host or port are rejected even by the lenient rules",
        arguments: [
            (":a", .missingScheme), ("127.0.0.1:1/a", .colonInFirstSegment), ("https://[::1", .missingBracket),
            ("https://a:b", .invalidPort(":b")), ("https://a%41", .invalidEscape("%41")),
            ("https://a b", .invalidHostCharacter(" ")), ("https://[::1%25%0a]", .invalidHostCharacter("\n")),
        ] as [(String, WebURL.Problem)])
    func rejected(text: String, problem: WebURL.Problem) {
        let failure: WebURL.Failure? = #expect(throws: WebURL.Failure.self) { try WebURL(parsing: text) }
        #expect(failure?.problem == problem)
        #expect(WebURL(lenient: text) == nil)
    }

    @Test(
        "with a missing escape are accepted only by the lenient rules",
        arguments: [
            ("https://a/100%", "a", "/100%25"), ("https://a/b\n", "a", "/b%0A"), (#"http://c\d:[%@a"#, "a", "/"),
            ("https://[fe80::1%eth0]:1", "fe80::1%eth0", "/"), ("https://[fe80::1%12]", "fe80::1%12", "/"),
        ])
    func lenient(text: String, hostname: String, target: String) throws {
        #expect(WebURL(text) == nil)
        let url = try WebURL(parsingLeniently: text)
        #expect(url.hostname == hostname)
        #expect(url.target == target)
    }
}
