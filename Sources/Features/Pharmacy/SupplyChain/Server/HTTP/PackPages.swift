import CairnKit
import SupplyChainContract

struct PackPages: RouteHandler {
    let context: RouteContext

    /// The supply chain on the channel that the request names.
    var service: SupplyChain { get throws { node.supplyChain.on(try ledger) } }

    /// GET /packs
    func verifyPackPage() async throws -> Response {
        let caller = try caller
        var answer = Verification?.none
        var problem = String?.none
        if let code = try call.packCode() {
            do { answer = try await node.supplyChain.verify(code) } catch let error as NodeError
                where error.code == .badRequest
            {
                problem = error.message
            }
        }
        return await page(title: "Verify a pack") { html in
            html.scanner("/packs", button: "Verify", problem: problem)
            guard let answer else { return }
            html.verification(answer)
            html.actions(on: answer, for: caller)
        }
    }

    /// GET /packs/journey
    func packJourneyPage() async throws -> Response {
        guard let code = try call.packCode() else { return try await verifyPackPage() }
        let journey = try await node.supplyChain.journey(code)
        return await page(title: journey.product?.name ?? "Pack journey") { html in
            html.styleSheet("packs.css")
            html.verification(journey.pack)
            for name in journey.departed ?? [] {
                html.paragraph("\(name) has left the network, with its events.", style: "quiet")
            }
            for name in journey.unreachable {
                html.paragraph(
                    "\(name) cannot be reached, so its events are missing.", style: "alert")
            }
            html.section("Temperature", id: "temperature") { html in
                html.temperaturePlot(journey.temperatures, of: journey.product)
            }
            html.section("Journey", id: "journey") { html in
                html.paragraph(journey.holders.joined(separator: " → "), style: "quiet")
                html.element("ol", [("class", "journey")]) { html in
                    for step in journey.steps { html.step(step) }
                }
            }
        }
    }
}

extension HTML {
    /// A box for a code, with what was wrong with the last one.
    mutating func scanner(_ path: String, button: String, problem: String?) {
        styleSheet("packs.css")
        element("form", [("class", "scan"), ("method", "get"), ("action", path)]) { html in
            html.element("label", [("for", "code")], "DataMatrix code or Digital Link")
            html.void(
                "input",
                [
                    ("id", "code"), ("name", "code"), ("autofocus", ""), ("autocomplete", "off"),
                    ("spellcheck", "false"), ("placeholder", "(01)…(21)…(10)…(17)…"),
                ])
            html.element("button", [("class", "first")], button)
        }
        if let problem {
            element("p", [("class", "alert"), ("role", "alert")], ConsolePage.sentence(problem))
        }
    }

    fileprivate mutating func verification(_ pack: Verification) {
        let verdict = pack.verdict
        let style =
            verdict == .genuine
            ? "good" : [.scannerFault, .inChannel].contains(verdict) ? "fault" : "stop"
        element("div", [("class", "result \(style)"), ("id", "result"), ("role", "status")]) {
            html in
            html.element("strong", verdict.words.prefix(1).uppercased() + verdict.words.dropFirst())
            let advice = String(pack.message.dropFirst(verdict.words.count + 2))
            html.element("p", ConsolePage.sentence(advice))
        }
        let holder = pack.holder.map { $0 + (pack.shippedTo.map { ", in transit to \($0)" } ?? "") }
        facts(
            [
                ("Product", pack.product), ("GTIN", pack.gtin), ("Serial number", pack.serial),
                ("Lot", pack.lot), ("Expiry", pack.expiry.map(FHIRTime.words)), ("Holder", holder),
                ("Channel", pack.channel),
            ], style: "facts pack-facts")
    }

    fileprivate mutating func actions(on pack: Verification, for caller: Caller) {
        func may(_ action: PackAction) -> Bool { !action.roles.isDisjoint(with: caller.roles) }
        guard pack.holder != nil, may(.ship) else { return }
        let code = SearchLinks.encoded(pack.code)
        element("div", [("class", "buttons")]) { html in
            html.linkButton("Journey", "/packs/journey?code=\(code)")
            html.linkButton("Events", "/packs/events?code=\(code)")
            if pack.isInStock, pack.verdict == .genuine, may(.dispense) {
                html.postButton(
                    PackAction.dispense.title, action: PackAction.dispense.path(on: pack.channel),
                    values: ["codes": pack.code])
            }
            if pack.undoUntil != nil, may(.undo) {
                html.postButton(
                    PackAction.undo.title, action: PackAction.undo.path(on: pack.channel),
                    values: ["codes": pack.code])
            }
            let release: [PackAction] = pack.verdict == .quarantined ? [.release] : []
            for action in pack.isInStock ? release + [.ship, .hold, .destroy] : [] {
                let channel = pack.channel.map { "&channel=\($0)" } ?? ""
                html.linkButton(action.title, "\(action.path)?codes=\(code)\(channel)")
            }
        }
    }

    fileprivate mutating func step(_ step: Journey.Step) {
        element("li") { html in
            html.time(ms: Instant.parse(step.time) ?? 0)
            html.element("strong", step.member)
            html.element("span", step.words.prefix(1).uppercased() + step.words.dropFirst())
        }
    }
}
