package import CairnKit

extension NetworkStatusFeature: PageContributor {
    /// Everyone sees whether ordering works. Addresses, causes and machines are for operators.
    package static func section(_ slot: PageSlot, for caller: Caller?, _ handlers: Handlers) throws
        -> PageSection?
    {
        guard case .network = slot, let caller else { return nil }
        let report = try NetworkReport(handlers.node)
        let nowMs = handlers.clock()
        let isOperator =
            Permissions.decide(
                Permissions.operations, caller, subject: nil, home: handlers.node.identity.member)
            == .permitted
        return { html in
            NetworkSections.ordering(&html, report, inDetail: isOperator)
            if isOperator { NetworkSections.nodes(&html, report.nodes, nowMs: nowMs) }
        }
    }
}

/// The sections "Ordering" and "Nodes" of the network page.
private enum NetworkSections {
    static func ordering(_ html: inout HTML, _ report: NetworkReport, inDetail: Bool) {
        let ordering = report.ordering
        html.element("section", [("id", "ordering"), ("aria-labelledby", "h-ordering")]) { html in
            html.element("h2", [("id", "h-ordering")], "Ordering")
            html.element("dl", [("class", "facts")]) { html in
                html.element("dt", "Health")
                html.element("dd") { html in
                    state(&html, ordering.summary, isGood: ordering.state == .healthy)
                    for problem in ordering.problems where inDetail {
                        html.paragraph(problem, style: "quiet")
                    }
                }
                html.element("dt", "Quorum")
                html.element("dd", report.finality.summary)
                guard inDetail, let etcd = ordering.etcd, !etcd.endpoints.isEmpty else { return }
                html.element("dt", "etcd endpoints")
                html.element("dd") { html in
                    for endpoint in etcd.endpoints {
                        html.element("p") { html in
                            html.element("code", endpoint)
                            if endpoint == etcd.endpoint { html.text(" in use") }
                        }
                    }
                }
            }
        }
    }

    static func nodes(_ html: inout HTML, _ nodes: [NetworkReport.Node], nowMs: UInt64) {
        html.element("section", [("aria-labelledby", "h-nodes")]) { html in
            html.element("h2", [("id", "h-nodes")], "Nodes")
            html.paragraph(
                "As each node reported it, \(FHIRTime.minute(Int64(clamping: nowMs))). "
                    + "Reload to update.", style: "quiet")
            html.table([("id", "nodes")], columns: ["Node", "State", "Route"] + columns) { html in
                for node in nodes { row(&html, node) }
            }
        }
    }

    private static let columns = ["Lag", "CPU", "Memory", "Storage used", "Disk free", "Release"]

    private static func row(_ html: inout HTML, _ node: NetworkReport.Node) {
        html.element("tr", [("data-state", node.state.rawValue)]) { html in
            html.element("th", [("scope", "row")]) { html in
                html.text(node.name)
                html.element(
                    "span", [("class", "quiet hash")],
                    node.node.prefix(8) + (node.state == .local ? " (this one)" : ""))
            }
            html.element("td") { html in
                let silence = node.ageSeconds.map { "Silent for \(span($0))" } ?? "Silent"
                let isSilent = node.state == .silent
                state(&html, isSilent ? silence : "Up", isGood: !isSilent)
            }
            html.element("td", [("data-label", "Route")]) { html in
                guard let route = node.route else { return html.text("–") }
                state(&html, route.summary, isGood: route.kind != .failed)
            }
            for (name, text) in zip(columns, cells(node)) {
                html.element("td", [("class", "figures"), ("data-label", name)], text ?? "–")
            }
        }
    }

    /// A silent node's CPU and memory are no longer true; its ledger and disk probably are.
    private static func cells(_ node: NetworkReport.Node) -> [String?] {
        let last = node.status
        let live = node.state == .silent ? nil : node.status
        return [
            last.map {
                $0.blocksBehind == 0
                    ? "none" : Counted.text(Int(clamping: $0.blocksBehind), "block")
            }, live.map { "\($0.cpuPercent)% of a core" }, live?.memoryBytes.map(ByteSize.text),
            last?.storageUsedBytes.map(ByteSize.text), last?.storageFreeBytes.map(ByteSize.text),
            last?.release,
        ]
    }

    private static func state(_ html: inout HTML, _ words: String, isGood: Bool) {
        html.element(
            "span", [("class", isGood ? "mark full" : "mark bad"), ("aria-hidden", "true")], "")
        html.element("span", isGood ? [] : [("class", "bad")], " " + words)
    }

    /// A no-break space keeps the unit with its number.
    private static func span(_ seconds: UInt64) -> String {
        switch seconds {
        case ..<120: "\(seconds)\u{a0}s"
        case ..<7_200: "\(seconds / 60)\u{a0}min"
        default: "\(Duration.seconds(seconds).wholeHours)\u{a0}h"
        }
    }
}
