import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerAPI
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Replication

/// GET /network: the members, how far each has cosigned, and this node's storage.
extension ConsoleHandler {
    func network() async throws -> Response {
        try requireNoQuery()
        let head = try node.head()
        let directory = node.reader.directory
        let cosigners = head.checkpoint.cosigners(try directory.members())
        let rule = try node.finality.rule()
        let validators = cosigners.filter { rule.validators.contains($0.member.id) }
        let nodes = try directory.nodes()
        let newest = try newestBlocks(to: head.header.height)
        let behind = try node.finality.blocksBehind()
        let storage = await storage(for: try caller)
        if isOperator(try caller) { try await node.consortium.peers.testRoutes() }
        let body = node.identity.genesis.body
        let sections = try handlers.sections(.network, for: call.caller)
        let page = await page(title: "Network", kind: "network")
        return Response.page(
            page.html { html in
                html.element("h1", body.name)
                html.element("p", [("class", "lead"), ("data-live", "sentence")]) { html in
                    html.text(NetworkPage.sentence(head, validators, required: rule.required))
                }
                if let departure = node.engine.departure {
                    html.element("p", [("id", "following")], departure.message + ".")
                } else if let status = node.follower?.status {
                    html.element(
                        "p",
                        [("class", status.isConnected ? "quiet" : "bad"), ("id", "following")],
                        NetworkPage.following(
                            status, waits: node.engine.isWaitingForSpace,
                            halted: node.engine.halted))
                }
                for section in sections { section(&html) }
                NetworkPage.members(
                    &html, cosigners, nodes, own: node.identity.node, behind: behind,
                    validators: rule.validators)
                NetworkPage.blocks(&html, newest)
                NetworkPage.storage(&html, storage)
                NetworkPage.facts(
                    &html, node.identity.genesis, did: handlers.authenticator.address.did)
            })
    }

    private func isOperator(_ caller: Caller) -> Bool {
        Permissions.decide(Permissions.operations, caller, subject: nil, home: node.identity.member)
            == .permitted
    }

    /// Counts fragments only for administrators and auditors, on a separate thread because that may
    /// take seconds.
    private func storage(for caller: Caller) async -> StorageReport {
        let isTheirs = isOperator(caller)
        guard isTheirs else { return StorageReport(node, counting: false) }
        return await withTaskExecutorPreference(SerialThread("cairn.counting")) {
            StorageReport(node, counting: true)
        }
    }

    /// The newest blocks up to a height, oldest first, in the JSON of block events.
    private func newestBlocks(to height: UInt64) throws -> [UInt8] {
        let first = height - min(height, NetworkPage.blocksShown - 1)
        return try Response.jsonBytes((first...height).map { try BlockSummary($0, node.reader) })
    }
}

/// The parts of the page.
enum NetworkPage {
    /// As many as the page's script keeps.
    static let blocksShown: UInt64 = 12

    static func sentence(_ head: ChannelHead, _ cosigners: [Cosigner], required: Int) -> String {
        let signed = cosigners.count { $0.atSeconds != nil }
        let all = cosigners.count
        let state =
            signed >= required
            ? "It is final: \(signed) of \(all) \(all == 1 ? "member" : "members") signed it."
            : "It is not final yet: \(signed) of \(all) members signed it."
        return "The ledger is at block \(head.header.height). \(state)"
    }

    /// How this node follows the one that orders.
    static func following(_ status: FollowStatus, waits: Bool, halted: NodeError?) -> String {
        let lag = FollowWords.lag(status)
        if let halted, halted.code == .halted {
            return "This node has \(halted.message). It still serves reads but refuses writes."
        }
        if waits { return "No space is left on this node's disk for the next block: \(lag)." }
        return status.isConnected
            ? "This node follows the ordering node: \(lag)."
            : "This node cannot reach the ordering node and refuses writes: \(lag)."
    }

    static func members(
        _ html: inout HTML, _ cosigners: [Cosigner], _ nodes: [PeerDirectory.Node],
        own: Identifier, behind: [Identifier: UInt64], validators: [Identifier]
    ) {
        html.element("section", [("aria-labelledby", "h-members")]) { html in
            html.element("h2", [("id", "h-members")], "Members")
            html.element("table", [("id", "members")]) { html in
                headings(&html, ["Member", "Nodes", "Signed the head", "Lag", "Joined at block"])
                html.element("tbody") { html in
                    for cosigner in cosigners {
                        member(
                            &html, cosigner, nodes, own: own, behind: behind[cosigner.member.id],
                            validates: validators.contains(cosigner.member.id))
                    }
                }
            }
            if cosigners.count == 1 {
                html.element(
                    "p", [("class", "quiet")],
                    "With only one member, nobody independent witnesses the ledger. Store "
                        + "checkpoints elsewhere, or invite a second member.")
            }
        }
    }

    private static func member(
        _ html: inout HTML, _ cosigner: Cosigner, _ nodes: [PeerDirectory.Node],
        own: Identifier, behind: UInt64?, validates: Bool
    ) {
        let member = cosigner.member
        let here = nodes.filter { $0.member == member.id && !$0.isRetired }
        html.element("tr", [("data-member", "\(member.id)")]) { html in
            html.element("th", [("scope", "row")]) { html in
                html.text(member.name)
                if !member.jurisdiction.isEmpty { html.text(" (\(member.jurisdiction))") }
                html.element("span", [("class", "quiet hash")], "\(member.id)")
            }
            html.element("td") { html in
                for node in here {
                    html.element("span", [("class", "hash")]) { html in
                        html.text("\(node.id)".prefix(8) + (node.id == own ? " (this one)" : ""))
                    }
                }
            }
            defer { html.element("td", [("class", "figures")], "\(member.since)") }
            guard validates else {
                return html.element(
                    "td", [("class", "quiet"), ("colspan", "2")], "Not a validator")
            }
            html.element("td") { html in
                html.element(
                    "span",
                    [
                        ("class", cosigner.atSeconds == nil ? "mark hollow" : "mark full"),
                        ("aria-hidden", "true"), ("data-live", "mark"),
                    ], "")
                html.element("span", [("data-live", "signed")]) { html in
                    if let seconds = cosigner.atSeconds {
                        let atMs = Int64(clamping: CosignedTime.milliseconds(seconds))
                        html.text(" \(FHIRTime.minute(atMs))")
                    } else {
                        html.text(" not yet")
                    }
                }
            }
            html.element(
                "td", [("class", "figures"), ("data-live", "lag")],
                FollowWords.cosignature(behind))
        }
    }

    static func blocks(_ html: inout HTML, _ newest: [UInt8]) {
        html.element("section", [("aria-labelledby", "h-blocks")]) { html in
            html.element("h2", [("id", "h-blocks")], "Blocks")
            html.element(
                "p", [("class", "quiet")],
                "New blocks appear live. Each contains the hash of the previous block.")
            html.element("table", [("id", "blocks")]) { html in
                headings(&html, ["Block", "Time", "Transactions", "Log", "Hash"])
                let known = String(decoding: newest, as: UTF8.self)
                html.element("tbody", [("data-blocks", known)]) { _ in }
            }
        }
    }

    static func storage(_ html: inout HTML, _ storage: StorageReport) {
        html.element("section", [("aria-labelledby", "h-storage")]) { html in
            html.element("h2", [("id", "h-storage")], "Storage of this node")
            html.element(
                "p", [("class", "quiet")],
                "Every record is encrypted and split across \(storage.fragments) storage "
                    + "backends; any \(storage.needed) can restore it.")
            html.element("table") { html in
                headings(&html, ["Storage backend", "State", "Fragments", "Size"])
                html.element("tbody") { html in
                    for provider in storage.providers {
                        html.element("tr") { html in
                            html.element("th", [("scope", "row")], name(provider))
                            let isGood = provider.isThere && provider.wrong == 0
                            html.element(
                                "td", [("class", isGood ? "" : "bad")], state(provider))
                            let counted = provider.counted
                            html.element(
                                "td", [("class", "figures")],
                                counted.map { "\($0.fragments)" } ?? "–")
                            html.element(
                                "td", [("class", "figures")],
                                counted.map { ByteSize.text($0.bytes) } ?? "–")
                        }
                    }
                }
            }
            scrub(&html, storage.scrub)
            if let free = storage.freeBytes {
                html.element("p", [("class", "quiet")], "\(ByteSize.text(free)) free on this disk.")
            }
        }
    }

    private static func name(_ provider: StorageReport.Backend) -> String {
        let kinds = ["folder": "Folder", "node": "Member's node", "ipfs": "IPFS node"]
        return "\(kinds[provider.kind] ?? "Bucket") \(provider.name)"
            + (provider.jurisdiction.map { " (\($0))" } ?? "")
    }

    /// The time and findings of the last scrub.
    private static func scrub(_ html: inout HTML, _ scrub: ScrubReport) {
        if let round = scrub.last, let endedMs = round.endedMs {
            let found = round.counts.filter {
                ["missing", "rotten", "misplaced", "unseen"].contains($0.name) && $0.count > 0
            }.map { "\($0.count) \($0.name)" }
            let words = found.isEmpty ? "all were intact" : found.joined(separator: ", ")
            let end =
                found.isEmpty
                ? "" : round.isWhole ? "; all are intact now" : "; not all are confirmed intact"
            html.element(
                "p", [("class", round.isWhole ? "quiet" : "bad"), ("id", "scrub")],
                "Last check of all fragments finished "
                    + "\(FHIRTime.minute(Int64(clamping: endedMs))): "
                    + words + end + ".")
        }
        if let problem = scrub.fileProblem { html.element("p", [("class", "bad")], problem) }
    }

    private static func state(_ provider: StorageReport.Backend) -> String {
        if provider.isDrained { return "drained: no longer used" }
        if provider.isDraining { return "draining" }
        guard provider.isThere else { return "missing: records are read from the other backends" }
        guard provider.wrong > 0 else { return "available" }
        return "returned corrupt data \(provider.wrong) times: records are read from the "
            + "other backends"
    }

    static func facts(_ html: inout HTML, _ genesis: Genesis, did: String?) {
        html.element("section", [("aria-labelledby", "h-facts")]) { html in
            html.element("h2", [("id", "h-facts")], "Network identity")
            html.element("dl", [("class", "facts")]) { html in
                html.element("dt", "Genesis digest")
                html.element("dd") { $0.element("code", "\(genesis.digest)") }
                html.element("dt", "Founded")
                html.element("dd", FHIRTime.minute(Int64(clamping: genesis.body.createdMs)))
                if let did {
                    html.element("dt", "This member's DID")
                    html.element("dd") { $0.element("code", did) }
                }
                if genesis.body.parameters.sample {
                    html.element("dt", "Kind")
                    html.element("dd", "A sample network with fictional people.")
                }
            }
        }
    }

    private static func headings(_ html: inout HTML, _ names: [String]) {
        html.element("thead") { html in
            html.element("tr") { html in
                for name in names { html.element("th", [("scope", "col")], name) }
            }
        }
    }
}
