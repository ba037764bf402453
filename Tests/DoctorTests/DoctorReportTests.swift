import CaseFiles
import Testing
import Wire

@testable import Doctor

@Suite("The findings of martlet doctor")
struct DoctorReportTests {
    /// The time is 1e9. The lines of a case:
    ///
    ///     check NAME                        the check whose findings are expected
    ///     member NAME [ROLE] [heard] [down | cut-off]
    ///     metric LINE                       of the last member
    ///     status JSON                       of the last member
    ///     webhook NAME                      a validating webhook that is configured
    @Test(arguments: try Case.load("findings"))
    func findings(_ example: Case) throws {
        var cluster = ClusterObservation(now: 1_000_000_000)
        var page = ""
        for line in example.given {
            let words = line.split(separator: " ").map(String.init)
            let rest = words.dropFirst().joined(separator: " ")
            switch words[0] {
            case "check": break
            case "member":
                cluster.members.append(member(words))
                page = ""
            case "metric":
                page += rest + "\n"
                cluster.members[cluster.members.count - 1].metrics = try MetricsPage(Array(page.utf8))
            case "status":
                cluster.members[cluster.members.count - 1].status = StoreStatus(try Value(json: Array(rest.utf8)))
            case "webhook": cluster.webhookConfigurations["validating", default: [:]][rest] = "configuration"
            default: Issue.record("unknown line: \(line)")
            }
        }
        let all = DoctorReport(cluster).findings
        #expect(all.allSatisfy { $0.finding.status != .problem || $0.finding.remedy != nil })
        let shown = all.filter { example.lines("check").contains($0.check) }.map { _, finding in
            ([finding.status.rawValue] + finding.members).joined(separator: " ") + ": " + finding.message
        }
        #expect(shown == example.expected)
    }

    private func member(_ words: [String]) -> MemberObservation {
        var member = MemberObservation()
        member.listed.name = words[1]
        member.listed.role = words.compactMap(StoreStatus.Role.init).first
        member.listed.isHeard = words.contains("heard")
        if words.contains("down") {
            member.failures = [.unreachable("no route")]
        } else {
            member.failedChecks =
                words.contains("cut-off") ? ["etcd": "no leader", "etcd-readiness": "no leader"] : [:]
        }
        return member
    }

    @Test func readsEscapesAndRejectsOtherPages() throws {
        let page = try MetricsPage(Array(#"a{x="1\"}\\\n",y="b c"} 1.5e3 17"#.utf8))
        #expect(page["a"] == 1500 && page.all("a").first?.labels == ["x": "1\"}\\\n", "y": "b c"])
        for text in ["<html>", "a{x=\"1} 2", "a{", "a b"] {
            #expect(throws: MetricsPage.Malformed(line: 2)) { try MetricsPage(Array("a 1\n\(text)".utf8)) }
        }
    }

    @Test(arguments: ["+Inf", "-Inf", "NaN", "0", "1"], ["+Inf", "-Inf", "0", "1"])
    func survivesExtremeValues(_ even: String, _ odd: String) throws {
        let names = Set(
            try Case.load("findings").flatMap { $0.lines("metric") }.map { $0.prefix { !"{ ".contains($0) } })
        let page = names.sorted().enumerated().map { "\($1) \($0 % 2 == 0 ? even : odd)\n" }.joined()
        let member = MemberObservation(metrics: try MetricsPage(Array(page.utf8)))
        let report = DoctorReport(ClusterObservation(now: 1_000_000_000, members: [member]))
        #expect(try Value(json: report.json).items("findings").count >= 7)
    }
}
