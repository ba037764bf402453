import APIClient
import ArgumentParser
import CommandSupport
import Doctor
import Glibc
import KubeClient
import Posix
import Wire

/// `martlet doctor`: reports what needs an operator's attention.
struct DoctorCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "doctor", abstract: "Check the health of a cluster, and suggest remedies.",
        discussion: """
            Reads every member, and checks quorum, versions, shared settings, certificates, backups, space, \
            webhooks and the nodes' network settings. Changes nothing, and also works without quorum.

                martlet doctor --kubeconfig /var/lib/martlet/admin.kubeconfig
                martlet doctor --json | jq '.findings[] | select(.status != "ok")'

            The exit status is 1 if something needs action.
            """)

    @OptionGroup var cluster: KubeconfigOptions
    @Flag(help: "Print the result as JSON.") var json: Bool = false

    func run() async throws {
        let survey = try await ClusterSurvey(cluster.load())
        let progress = Task {
            try await Task.sleep(for: .seconds(2))
            if isatty(STDERR_FILENO) == 1 { LogOutput.writeLine("waiting for the members to respond") }
        }
        let report = try await survey.report(now: SystemTime().now.seconds)
        progress.cancel()
        var output = LineOutput()
        for line in json ? [String(decoding: report.json, as: UTF8.self)] : report.lines { try output.line(line) }
        try output.flush()
        if report.count(.problem) > 0 { throw ExitCode.failure }
    }
}

extension DoctorReport {
    fileprivate var lines: [String] {
        let memberRows = members.map { [$0.name, $0.role ?? "-", $0.state, $0.version ?? "-", $0.url ?? "-"] }
        let resourceRows = largestResources.map { [$0.name, "\($0.objects)", Phrase.bytes($0.bytes)] }
        let tables = [
            [["MEMBER", "ROLE", "STATE", "VERSION", "API"]] + memberRows,
            [["LARGEST RESOURCES", "OBJECTS", "SIZE"]] + resourceRows, [["CHECK", "STATUS", "DETAILS"]] + findingRows,
        ]
        return tables.filter { $0.count > 1 }.flatMap { TextTable.lines($0) + [""] } + [summary]
    }

    private var findingRows: [[String]] {
        findings.flatMap { check, finding in
            let names =
                members.count > 1 && !finding.members.isEmpty ? finding.members.joined(separator: ", ") + ": " : ""
            let row = [
                check, finding.status == .problem ? "PROBLEM" : finding.status.rawValue, names + finding.message,
            ]
            return [row] + (finding.remedy.map { [["", "", "-> \($0)"]] } ?? [])
        }
    }

    private var summary: String {
        let problems = count(.problem) == 0 ? "No problems" : Phrase.count(count(.problem), "problem")
        return
            "\(problems) found\(count(.unknown) == 0 ? "" : "; \(Phrase.count(count(.unknown), "item")) could not be checked")."
    }
}
