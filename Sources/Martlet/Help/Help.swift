import ArgumentParser
import ByteText

/// Decides what a request for help prints.
///
/// `serve` and `dev` have more than a hundred flags. `--help` shows the command's own flags and a few of
/// ``ServerFlags``; `--help-all` adds the others.
struct Help {
    /// The command line for ArgumentParser, which has `--help` in place of `--help-all`.
    let words: [String]
    private let showsAll: Bool

    /// The flags of ``ServerFlags`` that `--help` shows, for the commands that omit the others.
    static let commonServerFlags: [String: Set<String>] = [
        "serve": ["--config", "--etcd-servers", "--v"],
        "dev": [
            "--config", "--feature-gates", "--node-cpu", "--node-labels", "--node-memory", "--node-pods",
            "--node-zones",
            "--simulated-strict", "--v",
        ],
    ]

    /// The commands' own flags that only `--help-all` shows.
    private static let advancedOwnFlags: [String: Set<String>] = [
        "serve": [
            "--election-timeout", "--snapshot-dir", "--snapshot-retention", "--snapshot-hook",
            "--snapshot-hook-timeout",
        ]
    ]

    /// Headings for the flags whose option group has no title. A flag belongs to the first topic with a word of its name.
    private static let topics: [(heading: String, words: [String])] = [
        ("STORE:", ["snapshot", "etcd", "encryption", "quota-backend", "fsync", "event-ttl"]),
        ("TLS:", ["--tls-", "cert-extra-sans"]),
        ("SERVICE ACCOUNTS:", ["service-account", "api-audiences"]),
        ("AUTHENTICATION:", ["-auth-", "token-auth", "anonymous", "authentication", "client-ca"]),
        ("ADMISSION:", ["admission", "toleration", "webhooks"]),
        ("REQUEST LIMITS:", ["request", "priority"]),
        ("KUBELETS:", ["kubelet"]),
        ("NETWORK:", ["--service-", "endpoint", "advertise", "egress"]),
        ("SIMULATED NODES:", ["simulated", "--node-"]),
    ]

    init(_ given: [String]) {
        // The words after `--` are another program's.
        let own: ArraySlice<String> = given.prefix { $0 != "--" }
        showsAll = own.contains("--help-all") || own.contains("--help-hidden")
        words = own.map { $0 == "--help-all" ? "--help" : $0 } + given[own.endIndex...]
    }

    /// Returns the text for one of ArgumentParser's requests for help, the version or a completion script.
    ///
    /// - Parameter render: Returns ArgumentParser's text for a number of columns.
    func text(render: (Int) -> String) -> String {
        let text: String = render(HelpPage.columns)
        guard text.hasPrefix("OVERVIEW: "), var page = HelpPage(text),
            let unwrapped = HelpPage(render(HelpPage.unwrapped))
        else { return text }
        page.overview = HelpPage.reflowed(unwrapped.overview)
        for (command, common) in Self.commonServerFlags where page.usage.hasPrefix("USAGE: martlet \(command) ") {
            let advanced = Self.serverFlags.subtracting(common).union(Self.advancedOwnFlags[command] ?? [])
            page.sections = arranged(page.sections, of: command, advanced: advanced)
        }
        page.usage = HelpPage.wrapped(usage: page.usage)
        return page.description
    }

    private func arranged(
        _ sections: [HelpPage.Section], of command: String, advanced: Set<String>
    ) -> [HelpPage.Section] {
        func isAdvanced(_ entry: String) -> Bool { HelpPage.flag(of: entry).map(advanced.contains) ?? false }
        let common: [HelpPage.Section] = sections.map { section in
            HelpPage.Section(heading: section.heading, entries: section.entries.filter { !isAdvanced($0) })
        }
        guard showsAll else {
            let hint = "See 'martlet \(command) --help-all' for \(advanced.count) more flags, such as kube-apiserver's."
            return common + [HelpPage.Section(heading: "", entries: [hint])]
        }
        let rest: [HelpPage.Section] = sections.map { section in
            HelpPage.Section(heading: section.heading, entries: section.entries.filter(isAdvanced))
        }
        return common + rest.flatMap { $0.heading == "OPTIONS:" ? Self.byTopic($0.entries) : [$0] }
    }

    private static func byTopic(_ entries: [String]) -> [HelpPage.Section] {
        let other: String = "OTHER OPTIONS:"
        let groups: [String: [String]] = Dictionary(grouping: entries) { entry in
            let flag: String = HelpPage.flag(of: entry) ?? ""
            return topics.first { $0.words.contains { flag.contains($0) } }?.heading ?? other
        }
        return (topics.map(\.heading) + [other]).map { HelpPage.Section(heading: $0, entries: groups[$0] ?? []) }
    }

    private static let serverFlags: Set<String> = {
        guard let page = HelpPage(ServerFlags.helpMessage(columns: HelpPage.columns)) else {
            preconditionFailure("ArgumentParser prints a usage line")
        }
        return Set(page.sections.flatMap(\.entries).compactMap(HelpPage.flag)).subtracting(["--help"])
    }()
}
